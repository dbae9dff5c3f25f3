"""Train the policy of the online solver, `stabilize.path.online.policy`, through a simulation of the crop."""
