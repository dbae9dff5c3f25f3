"""What is known of a recording before its video is analysed, and how the synchronisation uses that.

A value can come from the log's file, from a profile, or from an option. The first source in each row wins:

    value          sources
    axes           --gyro-axes, profile, file
    focal length   --focal, profile, file
    readout time   --readout, profile, file
    unit of rates  --gyro-units or file, profile, the reader's guess
    exposure time  file (for each frame), --exposure, profile
    start          --gyro-start; else the middle of the first frame by its timestamp, plus the profile's time shift

A profile says whether its time shift counts from that middle or from the recorded timestamp; see `clock`.

`sources.describe_recording` applies this table, and returns a `Recording`. No other module asks where a value came
from, except to word a message. A recording is then used in one of three ways:

    fit.match_recording      The video is analysed. Known values are priors, and a clear contradiction overrules them.
    fit.assume_recording     There is no image. Known values are the result, unless `missing` names one that is not.
    check.check_recording    Known values are tested on a few seconds of the video, and corrected by them.

The other modules serve these three:

    clock            places the frames on the log's clock
    priors           turns known values into the settings of a fit
    assumed          makes a synchronisation of the settings alone
    measured         turns a synchronisation into a profile
    contradictions   compares that profile with the known one
"""
