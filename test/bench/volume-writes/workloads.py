"""workloads.py DIRECTORY SECONDS: runs each workload there for that long, and prints its milliseconds per operation as JSON."""
import json
import os
import sqlite3
import sys
import tempfile
import time
from contextlib import closing

BLOCK = os.urandom(4096)
# The file systems are small.
OPERATIONS_MAX = 3000


def milliseconds_each(operation, seconds: float) -> float:
    os.sync()
    count, began = 0, time.monotonic()
    while count < OPERATIONS_MAX and time.monotonic() - began < seconds:
        operation(count)
        count += 1
    return 1000 * (time.monotonic() - began) / count


def measure(directory: str, seconds: float) -> dict[str, float]:
    with open(f'{directory}/log', 'ab', buffering=0) as log, \
            closing(sqlite3.connect(f'{directory}/database', isolation_level=None)) as database:
        database.execute('CREATE TABLE numbers (number INTEGER)')

        def append(_number: int) -> None:
            log.write(BLOCK)
            os.fsync(log.fileno())

        def create(name: str, is_synced: bool) -> None:
            with open(f'{directory}/{name}', 'xb', buffering=0) as file:
                file.write(BLOCK)
                if is_synced:
                    os.fsync(file.fileno())

        workloads = {
            'Append 4 KiB and fsync': append,
            'Create a 4 KiB file': lambda number: create(f'unsynced-{number}', False),
            'Create a 4 KiB file and fsync': lambda number: create(f'synced-{number}', True),
            'SQLite commit': lambda number: database.execute('INSERT INTO numbers VALUES (?)', [number]),
        }
        return {name: milliseconds_each(operation, seconds) for name, operation in workloads.items()}


with tempfile.TemporaryDirectory(dir=sys.argv[1]) as scratch:
    print(json.dumps(measure(scratch, float(sys.argv[2]))))
