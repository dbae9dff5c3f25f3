"""`batch` and `score` on stand-ins for the NUS, DeepStab and DVS datasets."""

import csv
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import stabilize
from stabilize.batches.worker import JobResult
from stabilize.metrics.dataset.layout import find_jobs
from stabilize.metrics.errors import DatasetError
from tests.pasted import ROOT, run_page
from tests.short_clips import write_small

NUS = ("Regular/0.avi", "Regular/0stb.avi", "Crowd/0.avi", "Crowd/0stb.avi")
DEEPSTAB = ("unstable/1.avi", "stable/1.avi", "Readme.txt")
DVS = tuple(f"test/s_1/{name}" for name in ("Cam_1.mp4", "gyro_log_1.txt", "frame_timestamps_1.txt"))


@pytest.fixture(autouse=True)
def _in_a_new_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def make(root, *names, video=None):
    for file in (Path(root, name) for name in names):
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(video.read_bytes() if video and file.suffix != ".txt" else b"")


def pairs(dataset, *results):
    jobs = find_jobs(Path(dataset), [Path(folder) for folder in results])
    return [f"{job.method} {job.category}/{job.clip} {job.ref} {job.out}" for job in jobs]


def batch_inputs(dataset):
    return [str(job.source) for job in stabilize.find_jobs([Path(dataset)], Path("out"), stabilize.Config())]


def test_nus_with_other_methods_inside_and_outside():
    make("NUS", *NUS, "Crowd/1.avi", "Crowd/._0.avi", "dut/Crowd/0.mp4")
    make("ours", "Regular/0.mkv", "Crowd/0.mkv", "Crowd/1.mkv")
    assert pairs("NUS", "ours", "NUS/dut") == [
        "dut Crowd/0 NUS/Crowd/0.avi NUS/dut/Crowd/0.mp4",
        "dut Crowd/1 NUS/Crowd/1.avi NUS/dut/Crowd/1.mp4",  # missing results are reported, not skipped
        "dut Regular/0 NUS/Regular/0.avi NUS/dut/Regular/0.mp4",
        "ours Crowd/0 NUS/Crowd/0.avi ours/Crowd/0.mkv",
        "ours Crowd/1 NUS/Crowd/1.avi ours/Crowd/1.mkv",
        "ours Regular/0 NUS/Regular/0.avi ours/Regular/0.mkv",
        "stb Crowd/0 NUS/Crowd/0.avi NUS/Crowd/0stb.avi",
        "stb Crowd/1 NUS/Crowd/1.avi NUS/Crowd/1stb.avi",
        "stb Regular/0 NUS/Regular/0.avi NUS/Regular/0stb.avi",
    ]
    assert batch_inputs("NUS") == ["NUS/Crowd/0.avi", "NUS/Crowd/1.avi", "NUS/Regular/0.avi"]


@pytest.mark.parametrize(("folder", "category"), [("NUS", ""), ("NUS/Crowd/Crowd", "Crowd")])
def test_one_category_of_nus_and_an_archive_unpacked_into_its_own_folder(folder, category):
    make(folder, "7.avi", "7stb.avi")
    assert pairs("NUS") == [f"stb {category}/7 {folder}/7.avi {folder}/7stb.avi"]


@pytest.mark.parametrize("result", ["ours/1.mp4", "ours/unstable/1.mp4"])
def test_deepstab(result):
    make("D", *DEEPSTAB)
    make(".", result)
    assert pairs("D", "ours") == [f"ours /1 D/unstable/1.avi {result}", "stable /1 D/unstable/1.avi D/stable/1.avi"]
    assert batch_inputs("D") == ["D/unstable/1.avi"]


def test_dvs_with_the_results_of_its_authors():
    make("D", *DVS, "test/s_1/a_no_ois.mp4", "test/s_1/Cam_1_stab.mp4")
    assert batch_inputs("D") == ["D/test/s_1/Cam_1.mp4"]
    make("dvs", "s_1_stab.mp4", "s_1_stab_crop.mp4")
    assert pairs("D", "dvs") == ["dvs test/s_1 D/test/s_1/Cam_1.mp4 dvs/s_1_stab_crop.mp4"]
    (job,) = find_jobs(Path("D"), [Path("dvs")])
    scored = [job.in_mode(mode).out.stem for mode in ("dvs", "nndvs", "difrint", "robust")]
    assert scored == ["s_1_stab", "s_1_stab", "s_1_stab_crop", "s_1_stab_crop"]


def test_the_dvs_video_without_rolling_shutter_is_no_input():
    make("D", "s_1/ControlCam_20200930_104820.mp4", "s_1/s_1_no_shutter.mp4", *(name[5:] for name in DVS[1:]))
    assert batch_inputs("D") == ["D/s_1/ControlCam_20200930_104820.mp4"]
    make("ours", "s_1.mp4")
    assert pairs("D", "ours") == ["ours /s_1 D/s_1/ControlCam_20200930_104820.mp4 ours/s_1.mp4"]


@pytest.mark.parametrize("result", ["{}/unstable/0.mp4", "{}/0.mp4", "{}/output/0.avi.avi", "{}/output/0.avi_cut.avi"])
@pytest.mark.parametrize("folder", ["ours", "NUS/ours"])
def test_nus_as_stabnet_lays_it_out(result, folder):
    make("NUS", "Crowd/unstable/0.avi", "Crowd/stable/0.avi", "Zooming/unstable/0.avi")
    make(folder, result.format("Crowd"), result.format("Zooming"))
    assert batch_inputs("NUS") == ["NUS/Crowd/unstable/0.avi", "NUS/Zooming/unstable/0.avi"]
    assert pairs("NUS", folder) == [
        *(f"ours {c}/0 NUS/{c}/unstable/0.avi {folder}/{result.format(c)}" for c in ("Crowd", "Zooming")),
        *(f"stable {c}/0 NUS/{c}/unstable/0.avi NUS/{c}/stable/0.avi" for c in ("Crowd", "Zooming")),
    ]


def test_a_category_of_nus_may_lack_the_results_of_its_authors():
    make("NUS", "Regular/0.avi", "Regular/0stb.avi", "Crowd/0.avi")
    assert batch_inputs("NUS") == ["NUS/Crowd/0.avi", "NUS/Regular/0.avi"]


def test_folders_named_like_those_of_deepstab_are_ordinary_footage():
    make("card", "stable/C0001.mp4", "unstable/C0001.mp4")
    assert len(batch_inputs("card")) == len(batch_inputs(".")) == 2


def test_similar_names_do_not_hide_the_other_inputs():
    make("in", "a.mp4", "a_2.mp4", "a_stabilized.mp4", "b.mp4")
    make("ours", "a.mp4", "a_2.mp4", "b.mp4")
    assert [line.split(" in/")[0] for line in pairs("in", "ours")] == [
        "ours /a",
        "ours /a_2",
        "ours /b",
        "stabilized /a",
    ]


def test_a_folder_of_inputs_only_is_not_a_published_dataset():
    make("clips", "walk/1.mp4", "walk/1_b.mp4", "walk/2stb.mp4")
    assert len(batch_inputs("clips")) == 3
    make("in", "walk/a.mp4")
    make("ours", "walk/a.mp4")
    assert pairs("in", "ours") == ["ours walk/a in/walk/a.mp4 ours/walk/a.mp4"]


@pytest.mark.parametrize(
    ("results", "message"),
    [
        (["flat"], "such as flat/Crowd/0.avi"),  # 0.avi could belong to either category
        (["absent"], "cannot be listed"),
        (["a/ours", "b/ours"], "also called ours"),
    ],
)
def test_results_that_cannot_be_assigned_are_refused(results, message):
    make("NUS", *NUS)
    make(".", "flat/0.avi", "a/ours/Crowd/0.avi", "b/ours/Crowd/0.avi")
    with pytest.raises(DatasetError, match=message):
        pairs("NUS", *results)


def stabilise_here(job, **_):
    return JobResult("done", stabilize.stabilize_video(job.source, job.target, job.config), "")


@pytest.mark.usefixtures("cached_sift")
@pytest.mark.exhaustive
def test_the_documented_commands_write_a_table_per_category(tmp_path, monkeypatch):
    # Starting a process for each clip would take most of the time.
    monkeypatch.setattr("stabilize.metrics.dataset.run.process_pool", lambda _: ThreadPoolExecutor(1))
    monkeypatch.setattr("stabilize.batches.workers.run_job_in_subprocess", stabilise_here)
    video = write_small("handheld", tmp_path / "clip.mp4", 10, (192, 108))
    for root, names in (("NUS", NUS), ("DeepStab", DEEPSTAB), ("DVS", DVS), ("results/difrint", NUS[::2])):
        make(root, *names, video=video)
    make("clips", "a.mp4", video=video)
    assert len(run_page(ROOT / "docs/guide/measuring.md", tmp_path)) == 12
    compared = list(csv.DictReader(Path("compared/scores/robust_clips.csv").read_text().splitlines()))
    assert {row["method"] for row in compared if float(row["worst_jerk"]) > 0} >= {"klt", "dis", "online"}

    def summary(name):
        return {(row["metric"], row["method"]): row for row in csv.DictReader(Path(name).read_text().splitlines())}

    nus = summary("scores/robust_summary.csv")
    ours, unchanged = (nus["cropping ratio ↑", method] for method in ("ours", "stb"))
    assert ours["clips"] == "2/2" and list(ours)[3:6] == ["all", "Crowd", "Regular"]
    assert float(ours["Crowd"]) < 0.99 < float(unchanged["Crowd"])
    assert ("cropping ratio ↑", "difrint") in summary("scores/difrint_summary.csv")
    assert summary("deepstab_scores/robust_summary.csv")["distortion ↑", "stable"]["clips"] == "1/1"
    assert summary("dvs_scores/dvs_summary.csv")["distortion ↑", "ours"]["clips"] == "1/1"
    assert float(summary("dvs_scores/dvs_summary.csv")["FOV ratio ↑", "ours"]["all"]) < 0.999
    assert "Shi et al." in Path("dvs_scores/dvs_summary.md").read_text()
    assert r"cropping ratio $\uparrow$ & ours & 2/2" in Path("scores/robust_summary.tex").read_text()
