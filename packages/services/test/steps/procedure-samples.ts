/** One procedure of each driven kind, whose command runs on n1. A ban is called `pin`, and ties its service to n1. */
import { type Cib, diff } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { cluster, edited, fence, present, volume as statements } from '../../../status/test/resilience-support.ts';
import { planRoll } from '../../src/steps/begin-deploy.ts';
import type { DatabaseChange } from '../../src/steps/databases.ts';
import { primaryHandover, standbyHandover } from '../../src/steps/postgresql.ts';
import type { ServiceRestore } from '../../src/steps/restore.ts';
import type { ServiceAddition, ServiceChange, ServiceRemoval } from '../../src/steps/steps.ts';
import type { CopyReplacement } from '../../src/steps/volume-replacement.ts';
import type { VolumeSetup } from '../../src/steps/volume-setup.ts';
import { files, onN1, onN2, startup, volume } from './volume-support.ts';

export interface Sample {
  readonly kind: string;
  readonly cib: Cib;
  readonly input: object;
}

/** The agents prefer n1 as the primary, and report that both copies are in sync. */
function withAgents(lines: readonly string[]): Cib {
  const reported = Object.entries({ n1: '20', n2: '10' }).reduce(
    (cib, [node, score]) => {
      const values = { 'master-wiki-volume': score, 'master-db': score, 'replication-wiki-volume': 'in-sync' };
      return withAttributeUpdate(cib, { node, values });
    },
    cluster([fence]),
  );
  return settled(
    edited(
      reported,
      lines.map((line) => `configure ${line}`),
    ),
    present,
  );
}

const changeOf = (cib: Cib, ...lines: readonly string[]) =>
  diff(
    cib,
    edited(
      cib,
      lines.map((line) => `configure ${line}`),
    ),
  );

const wiki = ['primitive wiki systemd:wiki', 'location home wiki 100: n1'];
const [empty, plain, replicated] = [withAgents([]), withAgents(wiki), withAgents([...wiki, ...statements])];
const volumePin = 'location pin wiki-data rule $role=Promoted -inf: #uname ne n1';
const endpoints = { name: 'wiki', addresses: [], ports: [] };
const running = { ...startup, endpoints };
const outsideOn = (...nodes: readonly string[]) => [
  { target: { name: 'wiki', unit: 'wiki.service' }, running: nodes, enabled: nodes, unused: [], problems: [] },
];

const addition: ServiceAddition = {
  ...running,
  change: changeOf(empty, ...wiki),
  tops: ['wiki'],
  ids: ['wiki'],
  outside: outsideOn('n1'),
};

const change: ServiceChange = {
  name: 'wiki',
  pin: { node: 'n1', constraint: 'pin', change: changeOf(replicated, 'location pin wiki rule -inf: #uname ne n1') },
  change: changeOf(replicated, 'location marker wiki 1: n1'),
  outside: [],
  guard: { name: 'wiki', directories: ['/srv/wiki'], units: ['wiki.service'], nodes: ['n1', 'n2'] },
  running: { before: running, after: running },
};

const removalOf = (cib: Cib, ...ids: readonly string[]): ServiceRemoval => ({
  name: 'wiki',
  stop: diff(
    cib,
    edited(
      cib,
      ids.map((id) => `resource stop ${id}`),
    ),
  ),
  ids: cib === plain ? ids : [...ids, volume.primitive],
  timeoutMs: 60_000,
});

const setup: VolumeSetup = {
  ...files,
  source: onN1,
  peer: onN2,
  change: changeOf(plain, ...statements, volumePin),
  pin: 'pin',
  created: [volume.clone, volume.primitive],
  startup: { ...startup, primitives: [volume.primitive, 'wiki'] },
  endpoints,
  existing: { startup, isStarted: true },
};

const replacement: CopyReplacement = {
  ...files,
  copy: onN2,
  keeper: 'n1',
  former: 'n3',
  hasMountPoints: false,
  pin: { id: 'pin', change: changeOf(replicated, volumePin) },
  change: changeOf(replicated, 'location marker wiki 1: n1'),
  startup,
  timeoutMs: 60_000,
};

const member = { resource: 'db', parameters: {}, peer: 'n2' };
const before = {
  isRunning: true,
  startConf: 'auto',
  enabledUnits: [],
  hasListenFile: false,
  hasAgentState: false,
  hasPassword: false,
};
const pair = [
  'primitive db ocf:heartbeat:Stateful',
  'clone store db meta promotable=true',
  'primitive db-ip Dummy',
  'location db-home db-ip 100: n1',
];
const database: DatabaseChange = {
  name: 'store',
  resource: 'db',
  primary: 'n1',
  creation: {
    change: changeOf(empty, ...pair),
    tops: ['store', 'db-ip'],
    ids: ['store', 'db', 'db-ip'],
    addresses: ['db-ip'],
    properties: [],
  },
  handovers: [
    primaryHandover('n1', { ...member, before, rules: [], hasRole: false }),
    standbyHandover('n2', { ...member, before, startedAt: 0 }),
  ],
  change: { ...changeOf(empty), edits: [] },
};
const restore: ServiceRestore = {
  restoration: {
    id: '20270301T135900Z',
    target: {
      service: 'wiki',
      kind: 'files',
      location: '/mnt/backup',
      keepMs: 1,
      resource: 'wiki',
      parameters: {},
      paths: [],
      mounts: [],
    },
  },
  node: 'n1',
  standbys: [],
  addresses: [],
  service: { name: 'wiki', primitives: ['wiki'] },
  wasStopped: false,
  dependents: [],
};
const onPrimary = { ...member, primary: 'n1' };

export const samples: readonly Sample[] = [
  { kind: 'service-add', cib: empty, input: addition },
  { kind: 'service-set', cib: replicated, input: change },
  { kind: 'deploy', cib: plain, input: planRoll(plain, present, { name: 'wiki' }) },
  { kind: 'service-remove', cib: plain, input: removalOf(plain, 'wiki') },
  {
    kind: 'service-remove-volume',
    cib: replicated,
    input: { ...removalOf(replicated, 'wiki', volume.clone), volume: { ...files, newest: onN1, nodes: ['n1', 'n2'] } },
  },
  { kind: 'service-replicate', cib: plain, input: setup },
  { kind: 'service-replace-copy', cib: replicated, input: replacement },
  { kind: 'service-database', cib: empty, input: database },
  { kind: 'postgresql-convert', cib: empty, input: { ...onPrimary, change: changeOf(empty, ...pair) } },
  {
    kind: 'service-rotate-password',
    cib: withAgents(pair),
    input: { service: 'store', resource: 'db', from: { used: 'a', accepted: 'initial' }, to: 'b' },
  },
  { kind: 'service-restore', cib: plain, input: restore },
  { kind: 'postgresql-encrypt', cib: withAgents(pair), input: { ...onPrimary, before: null } },
];
