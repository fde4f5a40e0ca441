"""root_password.py SOCKET: makes sure that TiDB's root has the password on standard input.

Sets it only if root has none.  Prints "changed" if it did, and "unreachable" if it is worth trying again.
"""

import sys

import pymysql  # type: ignore[import-untyped]

ACCESS_DENIED = 1045
CONNECTION_ERRORS = (2003, 2006, 2013)


def log_in(socket: str, password: bytes) -> pymysql.Connection | None:
    try:
        return pymysql.connect(unix_socket=socket, user="root", password=password, autocommit=True, read_timeout=60)
    except pymysql.MySQLError as error:
        if error.args[0] != ACCESS_DENIED:
            raise
        return None


def apply(socket: str, password: bytes) -> None:
    if log_in(socket, password):
        return
    if session := log_in(socket, b""):
        session.cursor().execute("ALTER USER 'root'@'%%' IDENTIFIED BY %s", (password.decode(),))
        print("changed")
    if not log_in(socket, password):
        sys.exit("root has a different password. Change it with ALTER USER, or correct the inventory.")


def main() -> None:
    try:
        apply(sys.argv[1], sys.stdin.buffer.read())
    except pymysql.MySQLError as error:
        if error.args[0] in CONNECTION_ERRORS:
            print("unreachable")
        sys.exit(str(error))


if __name__ == "__main__":
    main()
