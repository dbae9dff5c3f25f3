"""The solver with a limited look-ahead, for `--solver online` and live video. It decides one frame at a time.

solver       applies the settings to the `Outlook` of each frame, shot by shot
planner      decides the crop of one shot, and keeps it within the frame, with these parts:
  following    adds a subject's motion to the camera's
  shake, zoom  choose the scale of the crop
  corridor     limits its position for a reframed or a centred subject
  policy       moves it, by a trained network
  smoothness   limits the smoothing time to what the policy knows
  room         says how far it can move, and fits the wobble beside it
  turning      makes its shift a turn of the view, as far as the room allows
"""
