#!/usr/bin/python3 -BS
"""Stands in for the programs through which agents reach a device. The name of the symbolic link selects the program."""
import os
import sys

from machines import NAMES, is_on, note


def ipmitool(args):
    """The BMC of n2 is at 127.0.0.2. Like many, it refuses to cycle a machine that is off."""
    machine, verb = "n" + args[args.index("-H") + 1][-1], args[-1]
    if verb == "status":
        print("Chassis Power is", "on" if is_on(machine) else "off")
    elif verb == "cycle" and not is_on(machine):
        sys.exit("Command not supported in present state")
    else:
        note(machine, "power", verb)
        print("Chassis Power Control:", verb)


def snmp(args):
    """Two PDUs and an Ethernet switch. n2 is on outlet or port 2, and the value 1 means on."""
    at = next(index for index, word in enumerate(args) if word.startswith(".1."))
    part = {"127.0.0.11": "power", "127.0.0.12": "power2", "127.0.0.13": "network"}[args[at - 1].split(":")[0]]
    oid, *value = args[at:]
    if oid == ".1.3.6.1.2.1.1.2.0":
        print(oid, ".1.3.6.1.4.1.318.1.3.4.5")
    elif oid == ".1.3.6.1.4.1.318.1.1.12.3.5.1.1.2":
        for name in NAMES:
            print(f'{oid}.{name[1]} "{name}"')
    elif value:
        note("n" + oid[-1], part, "on" if value[1] == "1" else "off")
    else:
        print(oid, 1 if is_on("n" + oid[-1], part) else 2)


def ssh(_args):
    """A shell on a hypervisor, on which n2 is the guest vm-n2."""
    guests = {"vm-" + name: name for name in NAMES}
    while (words := input("[EXPECT]# ").split()) != ["quit"]:
        if not words:
            continue
        verb, machine = words[1], guests.get(words[2])
        if machine is None:
            print("error: failed to get domain")
        elif verb == "domstate":
            print("running" if is_on(machine) else "shut off")
        else:
            note(machine, "power", {"start": "on", "destroy": "off"}[verb])


def mpathpersist(args):
    """A disk on which n2 registers the key 2, and n1 holds the reservation."""
    if "-k" in args:
        print(*(f"  0x{name[1]}" for name in NAMES if is_on(name, "storage")), sep="\n")
    elif "-r" in args:
        print("  Key = 0x1")
    else:
        key = next(word for word in args if word.startswith("--param-sark="))[-1]
        note("n" + key, "storage", "on" if "--register" in args else "off")


{tool.__name__: tool for tool in (ipmitool, snmp, ssh, mpathpersist)}[os.path.basename(sys.argv[0])](sys.argv[1:])
