# SPDX-License-Identifier: Apache-2.0
"""Copies of the source tree, for tests of the project's own scripts."""
import os
import shutil

import cfs

REPOSITORY = os.path.dirname(os.path.dirname(cfs.HERE))


def copy(target, *paths):
    """Copies these files and directories of the repository below `target`."""
    for path in paths:
        source, destination = os.path.join(REPOSITORY, path), os.path.join(target, path)
        os.makedirs(os.path.dirname(destination), exist_ok=True)
        (shutil.copytree if os.path.isdir(source) else shutil.copy)(source, destination)
