"""Turn every error into one line on stderr and an exit code."""

import os
import re
import signal
import traceback
from collections.abc import Sequence

import typer

from stabilize.errors import InputError, OutputError, StabilizeError, UsageError
from stabilize.notes.messages import Message
from stabilize.runtime import memory, signals
from stabilize.terminal import streams
from stabilize.terminal.printing import complain
from stabilize.terminal.shell import command_arguments

INTERNAL_ERROR = 70  # EX_SOFTWARE
_BOUNDS = {"greater": "least", "less": "most"}
# What the option parser says of a wrong value, and how a person would say it.
_PARSER_TEXTS = (
    (r"Value error, ", ""),
    (r"\b([a-z][a-z0-9+]+):/[^\s')]+", r"\1://..."),  # a URL may hold a key
    (r"('--[\w-]+'(?: / '-\w')?)(?: / '--[\w-]+')+", r"\1"),  # without the option's aliases
    (r"Input should be a valid integer\b.*", "give a whole number"),
    (r"Input should be a valid number\b.*", "give a number"),
    (r"Input should be (greater|less) than or equal to ", lambda found: f"give at {_BOUNDS[found[1]]} "),
)
# Options that users look for, but that are not needed.
_NEEDLESS_OPTIONS = {"--rolling-shutter": "rolling shutter is corrected automatically, and more accurately with --gyro"}
_SIMILARITY_MIN = 0.7  # `difflib` ratio from which an unknown option counts as a misspelling of a known one
_URL = re.compile(r"(--[\w-]+=)?[A-Za-z][A-Za-z0-9+.-]+://")


def run_process(arguments: Sequence[str] | None = None) -> int:
    """Run the command line of this process with guarded standard streams, and return its exit code."""
    outlet = streams.guard()
    arguments = list(command_arguments() if arguments is None else arguments)
    options = arguments[: arguments.index("--")] if "--" in arguments else arguments
    debug = "--debug" in options
    code = run([word for word in options if word != "--debug"] + arguments[len(options) :], debug)
    reason = streams.lost(outlet)
    if reason is None:
        return code
    complain(f"stabilize: standard output cannot be written ({reason})")
    return code or OutputError.exit_code


def run(arguments: Sequence[str], debug: bool = False) -> int:
    """Run a command line, print its error if there is one, and return its exit code. Raises `signals.Interrupted`."""
    try:
        _check_arguments(arguments)
        from stabilize.cli.app import command

        result = command().main(args=list(arguments), prog_name="stabilize", standalone_mode=False)
        return result if isinstance(result, int) else 0
    except Exception as error:  # the one place where all errors are caught
        stop_signal = signals.received()
        if stop_signal is not None:
            raise signals.Interrupted(stop_signal) from error
        if debug:
            _print_traceback(error)
        message, code = describe(error, debug)
        if message:
            complain(f"stabilize: {message}")
        return code


def describe(error: BaseException, debug: bool) -> tuple[str, int]:
    """Return the message for the user and the exit code."""
    if isinstance(error, StabilizeError):
        return _with_notes(Message(error), error), error.exit_code
    if isinstance(error, typer.Abort):
        return "stopped", 128 + signal.SIGINT
    format_message = getattr(error, "format_message", None)
    if format_message is not None:  # an error of the option parser, whose classes are not public
        _drop_unrelated_suggestions(error)
        return _usage_message(error, format_message()), int(getattr(error, "exit_code", 2))
    if shortage := memory.memory_shortage(error):
        return _with_notes(shortage, error), memory.EXIT_CODE
    hint = "" if debug else "; run it with --debug and report the traceback"
    return f"internal error: {type(error).__name__}: {error}{hint}", INTERNAL_ERROR


def _with_notes(message: str, error: BaseException) -> str:
    return "; ".join([message, *getattr(error, "__notes__", ())])


def _check_arguments(arguments: Sequence[str]) -> None:
    """Refuse URLs and empty arguments here: a `Path` made of them no longer shows what they were."""
    command = next((word for word in arguments if not word.startswith("-")), "")
    for before, argument in zip(("", *arguments), arguments, strict=False):
        if not argument:
            raise UsageError("an argument is empty (''); is a shell variable unset?")
        may_be_address = before == "--scheduler" or command == "live"  # the two that the user asks to connect
        if not may_be_address and _URL.match(argument) and not os.path.exists(argument):
            message = "only local files are read and written; give a path, not a URL"
            raise InputError(f"{argument}: {message}")
    try:
        os.getcwd()
    except FileNotFoundError as error:
        raise UsageError("the current folder no longer exists; change to another one") from error


def _print_traceback(error: Exception) -> None:
    for part in traceback.format_exception(error):
        for line in part.rstrip("\n").split("\n"):
            complain(line)


def _drop_unrelated_suggestions(error: BaseException) -> None:
    """Keep the options that an unknown one misspells or abbreviates. The parser counts their dashes as a likeness."""
    if not (possibilities := getattr(error, "possibilities", None)):
        return
    from difflib import SequenceMatcher

    def is_related(known: str) -> bool:
        shorter, longer = sorted((known.lstrip("-"), vars(error)["option_name"].lstrip("-")), key=len)
        return shorter in longer or SequenceMatcher(None, shorter, longer).ratio() >= _SIMILARITY_MIN

    vars(error)["possibilities"] = list(filter(is_related, possibilities))


def _usage_message(error: BaseException, message: str) -> str:
    if not message:  # called without arguments: Typer has printed the help
        return ""
    for pattern, plain in _PARSER_TEXTS:
        message = re.sub(pattern, plain, message)
    if (option := getattr(error, "option_name", None)) in _NEEDLESS_OPTIONS:
        message = f"No such option: {option}; {_NEEDLESS_OPTIONS[option]}"
    context = getattr(error, "ctx", None)
    path = context.command_path if context is not None else "stabilize"
    return f"{message.rstrip('.')} (see {path} --help)"
