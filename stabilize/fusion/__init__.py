"""The fusion stage: `Motion`, and a gyro log if there is one, become a `CameraPath` with one error per pair."""
