"""Loopback ports for the servers that tests start."""

import atexit
import socket


def free_port():
    """A port that stays reserved until this process exits, also while its server starts or restarts.

    Linux does not choose the port of a bound socket for another socket. Since this one never listens, a server that
    names the port and sets SO_REUSEADDR can still take it, and connections are refused until one does."""
    reservation = socket.socket()
    atexit.register(reservation.close)
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("127.0.0.1", 0))
    return reservation.getsockname()[1]
