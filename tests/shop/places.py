"""The folders of a run. `.ci/shop` installs the programs below HOME."""

import os
from pathlib import Path

SOURCES = Path(__file__).parent
HOME = Path(os.environ["TREFOIL_SHOP_HOME"])
# The working directory of all programs. Each run replaces it.
RUN = HOME / "run"
# The agent watches this folder, and the recording has all that is written below it.
LOGS = RUN / "log"
# The output of programs that is no part of the shop's logs.
OUTPUT = RUN / "output"
# A service fails in a certain way while a file of that name is in this folder.
FAULTS = RUN / "faults"
LEDGER = RUN / "ledger.jsonl"
