/** A Debian 13 root file system for machines with systemd. It is downloaded once, and cached. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { labCache } from '../support/build.ts';
import { run } from './command.ts';

const packages =
  `systemd dbus iproute2 procps curl hostname kmod nftables iptables nginx pacemaker pacemaker-cli-utils corosync pcs
  resource-agents fence-agents-ipmilan ipmitool podman runc busybox-static openssl firewalld dlm-controld e2fsprogs libatomic1`.split(
    /\s+/u,
  );

/** @returns its directory. */
export async function debian13Root(): Promise<string> {
  const base = join(labCache, 'trixie');
  await mkdir(labCache, { recursive: true });
  // Test files run concurrently.
  await run(['flock', `${base}.lock`, join(import.meta.dirname, 'debian-root'), 'trixie', base, ...packages], {
    timeoutMs: 1_500_000,
  });
  return base;
}
