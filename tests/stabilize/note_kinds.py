"""Compare warnings and notes by their type instead of their wording."""


def kinds(notes):
    return [note.kind for note in notes]


def graded(notes):
    return [(note.kind, note.severity) for note in notes]
