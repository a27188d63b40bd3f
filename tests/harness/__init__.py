"""What all tests and scripts in Python share: ports, waiting, and a server of Trefoil.

Each folder of scripts has a symbolic link to this one, so `import harness` needs no installation and no search path.
Only the standard library is used, because the scripts run in different environments.
"""

from .ports import HOST, free_port
from .server import ENVIRONMENT, OPENER, PROGRAM, Server
from .waiting import wait_for

__all__ = ["ENVIRONMENT", "HOST", "OPENER", "PROGRAM", "Server", "free_port", "wait_for"]
