"""Released names in `nets` and `training`."""

from stabilize._compat.names.rows import Table, Today, moved, renamed

NAMES: Table = {
    "stabilize.nets.fill.fusta": renamed(brought="warp_to_output", beyond="margin_between", stretched="rescale_flow"),
    "stabilize.nets.fill.neighbours": renamed(
        by_nearness="prior_log_weight",
        weighed="blend_neighbours",
        moved="warp_layers",
        plainly_filled="baseline_fill",
        around_own="composite",
    ),
    "stabilize.nets.fill.ovs": renamed(propagated="propagate"),
    "stabilize.nets.flow.flownet2": renamed(whole="upsample_flow"),
    "stabilize.nets.flow.pwc": renamed(with_own_names="convert_keys", warped_inside="masked_warp"),
    "stabilize.nets.frame_network": renamed(
        PictureNetwork="FrameNetwork",
        picture_network="load_frame_network",
        by_halving="bisect_interval",
        pair_by_pair="apply_to_pairs",
    ),
    "stabilize.nets.onnx_runtime": renamed(Exported="OnnxModel"),
    "stabilize.nets.path.dut": renamed(strongest="select_peaks"),
    "stabilize.nets.path.dvs": renamed(TurnNet="RotationNet"),
    "stabilize.nets.path.stabnet": renamed(places="sampling_grid", shown="sample_frames"),
    "stabilize.nets.path.xu2018": renamed(transformed="warp_frames"),
    "stabilize.nets.quantisation": renamed(round_as_int8="prepare_qat"),
    "stabilize.nets.restoration.sttn": renamed(sampled="sample_trilinear"),
    "stabilize.nets.weights": renamed(by_hand="manual_instructions", is_here="has_published_file")
    | moved("stabilize.nets.weights.checkpoints", "Checkpoint checkpoint"),
    "stabilize.nets.weights.state_dict": renamed(loaded="load_weights"),
    "stabilize.training.datasets": renamed(PictureSet="ImageDataset", picture_set="find_dataset"),
    "stabilize.training.datasets.ImageDataset": renamed(taught="train"),
    "stabilize.training.job.TrainingJob": renamed(
        rounds="steps", rate="lr", start="init", curve="plot", width="channels", batch="batch_size", patch="patch_size"
    ),
    "stabilize.training.dvs": renamed(
        turn_task="dvs_task",
        first_net="initial_network",
        recorded="to_recording",
        start="initial_state",
        recalled="reset_lost",
        toured="roll_out",
    ),
    "stabilize.training.frame_tasks": renamed(untrained="network_factory", picture_task="frame_task"),
    "stabilize.training.frame_examples": {"fill_example": Today("stabilize.training.fill_examples:fill_example")},
    "stabilize.training.losses": renamed(Tour="Rollout"),
    **{
        f"stabilize.training.losses.{loss}": renamed(tour="rollout")
        for loss in ("follow", "angle", "smooth", "even", "visible", "picture", "barrier", "differences")
    },
    "stabilize.training.quaternions": renamed(rotated="rotate"),
    "stabilize.training.scenes": renamed(filmed_pairs="real_pairs"),
    "stabilize.training.shots.Footage": renamed(taught="train"),
    "stabilize.training.task.Plan": renamed(rounds="steps", share="fraction_done"),
    "stabilize.training.task.Plan.fraction_done": renamed(rounds="steps"),
    "stabilize.training.task.Task": renamed(figure="val_metric", figure_name="val_metric_name", rate="learning_rate"),
    "stabilize.training.xu2018": renamed(steady_task="xu2018_task"),
}
