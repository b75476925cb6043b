#!/usr/bin/env -S unshare --net /usr/bin/python3 -B
"""Runs the installed agent that the symbolic link is named after, with its back end, in an empty network namespace."""
import importlib
import os
import runpy
import sys

BACK_ENDS = {
    "fence_aws": ("clouds", "aws"),
    "fence_azure_arm": ("clouds", "azure"),
    "fence_gce": ("clouds", "google"),
    "fence_redfish": ("rest", "serve"),
    "fence_vmware_rest": ("rest", "serve"),
}

agent = os.path.basename(sys.argv[0])
if agent in BACK_ENDS:
    module, function = BACK_ENDS[agent]
    getattr(importlib.import_module(module), function)()
runpy.run_path("/usr/sbin/" + agent, run_name="__main__")
