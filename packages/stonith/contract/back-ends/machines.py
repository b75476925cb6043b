"""The simulated machines n1 to n3. Their state is a journal of lines such as "n2 power off", which the test reads."""
import os

NAMES = ["n1", "n2", "n3"]
JOURNAL = os.environ["JOURNAL"]


def is_on(machine, part="power"):
    """`part` is power, power2 (the second supply), network or storage."""
    if machine not in NAMES:
        raise KeyError(machine)
    with open(JOURNAL) as journal:
        states = [line.split()[2] for line in journal if line.startswith(f"{machine} {part} ")]
    return states[-1:] != ["off"]


def note(machine, part, state):
    with open(JOURNAL, "a") as journal:
        print(machine, part, state, file=journal)
