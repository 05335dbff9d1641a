# SPDX-License-Identifier: Apache-2.0
"""Lets hours or days pass for a daemon (tests/support/clock_shim.c)."""
import pathlib

import cfs

DAY = 86400


class PastClock:
    """A daemon with `environment` lives `seconds` in the past, until catch_up()."""

    def __init__(self, directory, seconds):
        self._file = pathlib.Path(directory, "clock-behind")
        self._file.write_text(str(seconds))
        self.environment = {"LD_PRELOAD": cfs.program("clock_shim.so"),
                            "CLOCK_BEHIND_FILE": str(self._file)}

    def catch_up(self):
        self._file.unlink()
