# SPDX-License-Identifier: Apache-2.0
"""Temporary GnuPG keys, for scripts/release and scripts/repository."""
import contextlib
import tempfile

import pytest

import cfs
from harness import prerequisites

PREREQUISITES = (prerequisites.program("apt-ftparchive", "apt-utils"), prerequisites.program("gpg"),
                 prerequisites.program("gpg-agent"))


@contextlib.contextmanager
def keys(*addresses):
    """Within the block, GNUPGHOME names a keyring with one signing key for each address."""
    # A short path, for the agent's socket.
    with tempfile.TemporaryDirectory(prefix="gpg.") as home, pytest.MonkeyPatch.context() as patch:
        patch.setenv("GNUPGHOME", home)
        try:
            for address in addresses:
                cfs.run("gpg", "--batch", "--passphrase=", "--quick-generate-key", f"<{address}>",
                        "ed25519", "sign", check=True)
            yield
        finally:
            cfs.run("gpgconf", "--kill", "gpg-agent", check=True)
