"""Text to and from users: messages that name options, escaping, and the syntax of rectangles."""
