/** The columns of the service fault table, what is not in it yet, and the cells that are known to fail. */
import { faultCells } from '../tiers/table.ts';
import { faults } from './faults.ts';
import type { Rule } from './judge.ts';
import type { Setup } from './setup.ts';
import { application, hotStandby } from './setups/application.ts';
import { bgp } from './setups/bgp.ts';
import { bundle } from './setups/bundle.ts';
import { compose } from './setups/compose.ts';
import { container } from './setups/container.ts';
import { crossedPair } from './setups/crossed-pair.ts';
import { database } from './setups/database.ts';
import { drbd } from './setups/drbd.ts';
import { haproxy } from './setups/haproxy.ts';
import { lvs, lvsPair } from './setups/lvs.ts';
import { mariadb } from './setups/mariadb.ts';
import { kernelNfs } from './setups/nfs-kernel.ts';
import { nfs } from './setups/nfs.ts';
import { postgresql } from './setups/postgresql.ts';
import { redis } from './setups/redis.ts';
import { remoteNode } from './setups/remote-node.ts';
import { twoSites } from './setups/two-sites.ts';
import { guestNode, virtualMachine } from './setups/virtual-machine.ts';
import { volume } from './setups/volume.ts';
import { webContent } from './setups/web-content.ts';
import { webServer } from './setups/web-server.ts';
import { web } from './setups/web.ts';

export const setups: readonly Setup[] = [
  application,
  hotStandby,
  compose,
  webServer,
  database,
  postgresql,
  mariadb,
  nfs,
  redis,
  drbd,
  volume,
  kernelNfs,
  lvsPair,
  lvs,
  haproxy,
  web,
  webContent,
  crossedPair,
  container,
  bundle,
  bgp,
  remoteNode,
  twoSites,
  virtualMachine,
  guestNode,
];

/** The faults that CI or the gate runs on a set-up. */
export function faultsIn(tier: 'ci' | 'gate', { name }: Setup): typeof faults {
  const names = faultCells[name]?.[tier] ?? [];
  return faults.filter((fault) => names === 'all' || names.includes(fault.name));
}

/** Why a recipe or example has no column. A recipe and the example that is generated from it share an entry. */
export const leftOut: Readonly<Record<string, string>> = {
  vip: 'it runs no service, and is part of every other set-up',
  'fence-ipmi': 'it runs no service; every set-up fences with the same agent',
  ansible: 'it installs a cluster, and runs no service of its own',
  demo: 'it is a demonstration without a real service',
};

interface KnownFailure {
  readonly setup: string;
  readonly fault: string;
  readonly rules: readonly Rule[];
  readonly reason: string;
}

/** The test fails if such a cell breaks another rule, or if it passes. */
export const knownFailures: readonly KnownFailure[] = [];
