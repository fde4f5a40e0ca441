"""with_tls.py PD CA CERT KEY KEYSPACE FOLDER: what a process with TLS must survive."""

import faulthandler
import os
import shutil
import sys
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor

import pytest
import tikvdb

pd, ca, cert, key, keyspace, folder = sys.argv[1:]
os.chdir(folder)
options = {"ca": ca, "cert": cert, "key": key, "keyspace": keyspace}

with pytest.raises(tikvdb.UnavailableError, match="may require TLS"):
    tikvdb.connect(pd, connect_timeout=2)
with pytest.raises(tikvdb.UnavailableError, match="client certificate"):
    tikvdb.connect(pd, connect_timeout=2, ca=ca)

# A watch opens while the certificate is being rewritten, and from another directory.
db = tikvdb.connect(pd, **{**options, "cert": shutil.copy(cert, "renewed.crt")})
os.truncate("renewed.crt", 0)
os.chdir("/")
db.watch().close()

# A child connects, whatever its parent's threads were doing in OpenSSL.
done = threading.Event()


def connect_until_done():
    while not done.is_set():
        tikvdb.connect(pd, **options).close()
        db.watch().close()


warnings.simplefilter("ignore", DeprecationWarning)
with ThreadPoolExecutor() as pool:
    threads = [pool.submit(connect_until_done) for _ in range(3)]
    try:
        for _ in range(500):
            child = os.fork()
            if child == 0:
                faulthandler.dump_traceback_later(60, exit=True)
                try:
                    tikvdb.connect(pd, **options).snapshot()
                    os._exit(0)
                finally:
                    os._exit(1)
            assert os.waitpid(child, 0)[1] == 0
    finally:
        done.set()
for thread in threads:
    thread.result()
