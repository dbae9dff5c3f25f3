"""Fusion for the online solver, which does each frame's work once, with the models of the offline route.

stream          takes frames as they arrive, and returns the `Outlook` of the one that is due
pairs           measures a pair's step and local motion; with a gyro log, by a Kalman filter
lens            estimates the lens through which the view is turned
clock           estimates the true interval between two frames
wobble          smooths the local motion around the due frame
protection      keeps that wobble from bending a subject
live_log        synchronises and weighs a gyro log that arrives with the frames, by `stabilize.gyro.stream`
live_rotation   samples that log for each frame
"""
