# The exports of the package. Type checkers read this file, and so does lazy_loader at run time.

from .errors import DatasetError as DatasetError
from .errors import MetricsError as MetricsError
from .errors import MismatchError as MismatchError
from .errors import VideoReadError as VideoReadError
from .judging import judge as judge
from .model import Judgement as Judgement
from .model import Score as Score
from .modes import MODES as MODES
from .report.page import report_page as report_page
