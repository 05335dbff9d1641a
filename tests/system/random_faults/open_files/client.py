# SPDX-License-Identifier: Apache-2.0
"""The load on one node: python3 -m random_faults.open_files.client DIRECTORY SEED NEIGHBOR

It prints one Event per line, and keeps trying after any error. SIGUSR1 stops the workers, which it
confirms with the event "quiet". After SIGTERM, it uses all that it still has open, and exits.
"""
import os
import signal
import sys
import threading
import traceback

from random_faults.open_files import records
from random_faults.open_files.changers import DirectoryChanger, FileChanger
from random_faults.open_files.holders import FLAGS, Holder, NfsHolder
from random_faults.open_files.listers import Lister, NfsLister
from random_faults.open_files.viewer import Viewer
from random_faults.open_files.worker import Setting, Worker


def _die(failure: threading.ExceptHookArgs) -> None:
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main(setting: Setting) -> None:
    threading.excepthook = _die
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1, signal.SIGTERM])
    workers = [*(Viewer(setting, view) for view in records.VIEWS),
               *(Holder(setting, mode) for mode in FLAGS), NfsHolder(setting),
               Lister(setting), NfsLister(setting), FileChanger(setting), DirectoryChanger(setting)]
    stop = threading.Event()
    threads = [threading.Thread(target=worker.repeat, args=[stop]) for worker in workers]
    for thread in threads:
        thread.start()
    signal.sigwait([signal.SIGUSR1])
    with Worker(setting).attempt("quiet"):
        stop.set()
        for thread in threads:
            thread.join()
    signal.sigwait([signal.SIGTERM])
    for worker in workers:
        worker.finish()


if __name__ == "__main__":
    main(Setting(*sys.argv[1:]))
