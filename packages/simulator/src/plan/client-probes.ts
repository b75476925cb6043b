/**
 * Plans in which services pass their health checks while clients cannot connect: a hot standby, a group with its own address, and
 * a resource without one. The faults of the ports follow each other, and two seeds in three add another fault.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, portFaults, type Timed } from './fault.ts';
import { type FaultPlan, withEntries } from './fault-plan.ts';
import { hotStandbyFault, hotStandbyResources, hotStandbySettings } from './hot-standby.ts';
import { plainSettings, type ResourceSettings, startupMs } from './settings.ts';

const ROUND_MS = 45_000;
const ROUNDS = 2;
/** A limit below a rate that has already been accepted cannot be told from an outage. */
const suddenFaults = portFaults.filter((one) => one !== 'tightlyLimited');

export const probedResources: readonly ResourceSettings[] = [
  ...plainSettings.resources.slice(0, 1),
  {
    id: 'app',
    kind: 'group',
    members: ['app-ip', 'app-server'],
    stickiness: 100,
    migrationThreshold: 0,
    ip: '10.0.0.101',
  },
  ...hotStandbyResources(0).map((one) => (one.follows === undefined ? one : { ...one, ip: '10.0.0.100' })),
];

export function clientProbePlan(seed: number): FaultPlan {
  const settings = { ...hotStandbySettings(seed), resources: probedResources };
  const { nodes } = settings;
  // In their first minute, the probes confirm a failure only after a pause.
  const start = startupMs(settings) + (seed % 4 === 0 ? 30_000 : 70_000);
  const portFaultsOf = (round: number): readonly Timed[] => {
    const fault = pick(suddenFaults, seed, 'portFault', round);
    const forMs = pick([3000, 25_000, 35_000], seed, 'portFaultMs', round);
    const isEverywhere = fault !== 'blocksOutgoing' && share(seed, 'portFaultShared', round) < 0.25;
    const victims = isEverywhere
      ? Array.from({ length: nodes }, (_, index) => index + 1)
      : [between(1, nodes, seed, 'portVictim', round)];
    const at = round * ROUND_MS + between(0, 5000, seed, 'portFaultAt', round);
    return victims.map((node) => [at, { kind: 'port', node, fault, forMs } satisfies Fault]);
  };
  const other: Timed = [between(0, ROUNDS * ROUND_MS, seed, 'otherFaultAt'), hotStandbyFault(seed, nodes, 0)];
  const faults = [
    ...Array.from({ length: ROUNDS }, (_, round) => portFaultsOf(round)).flat(),
    ...(seed % 3 === 0 ? [] : [other]),
  ];
  const entries = faults.map(([ms, fault]) => ({ at: start + ms, fault }));
  return withEntries({ seed, settings, faultsMs: start + ROUNDS * ROUND_MS, entries: [] }, entries);
}
