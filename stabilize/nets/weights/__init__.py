"""The local store of network weights: a folder of checkpoints, each with a hash that is verified on every use.

Bundled weights are read from the package instead. Only `load` needs PyTorch.
"""

from stabilize.nets.weights.availability import manual_instructions as manual_instructions
from stabilize.nets.weights.availability import path_of as path_of
from stabilize.nets.weights.availability import require_network as require_network
from stabilize.nets.weights.availability import require_weights as require_weights
from stabilize.nets.weights.availability import weights_for as weights_for
from stabilize.nets.weights.availability import weights_name as weights_name
from stabilize.nets.weights.file_format import MAX_BYTES as MAX_BYTES
from stabilize.nets.weights.installing import backups as backups
from stabilize.nets.weights.installing import install as install
from stabilize.nets.weights.installing import read_source as read_source
from stabilize.nets.weights.installing import store as store
from stabilize.nets.weights.loading import has_published_file as has_published_file
from stabilize.nets.weights.loading import load as load
from stabilize.nets.weights.loading import read as read
from stabilize.nets.weights.locations import BUNDLED_FOLDER as BUNDLED_FOLDER
from stabilize.nets.weights.locations import FOLDER_VARIABLE as FOLDER_VARIABLE
from stabilize.nets.weights.locations import find as find
from stabilize.nets.weights.locations import folder as folder
from stabilize.nets.weights.locations import make_folder as make_folder
from stabilize.nets.weights.locations import stored_files as stored_files
from stabilize.nets.weights.reader import tensors_of as tensors_of
