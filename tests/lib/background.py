"""Threads that may still be running when a test program exits.

Python aborts if a daemon thread is printing while the interpreter shuts down. A program that cannot
stop and join all of its threads therefore exits through run_main, which skips that shutdown.
"""

import os
import sys
import threading
import traceback

is_exit_safe = False


def start(function, *args):
    """Call the function in a new thread, and return the thread."""
    assert is_exit_safe, "the program must use background.run_main"
    thread = threading.Thread(target=function, args=args, daemon=True)
    thread.start()
    return thread


def exit_status(main, args):
    try:
        result = main(*args)
    except SystemExit as request:
        result = request.code
    if result is None or isinstance(result, int):
        return result or 0
    print(result, file=sys.stderr)
    return 1


def run_main(main, *args):
    """Act like sys.exit(main(*args)), but skip exit handlers; flush only stdout and stderr."""
    global is_exit_safe
    is_exit_safe, status = True, 1
    try:
        status = exit_status(main, args)
    except BaseException:
        traceback.print_exc()
    finally:
        try:
            sys.stdout.flush()
            sys.stderr.flush()
        finally:
            os._exit(status)
