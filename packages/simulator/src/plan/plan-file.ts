/**
 * Reads plans from files, saved by a run or written by hand. Omitted settings come from `defaults`, so a hand-written
 * plan is short:
 *
 * `{ "settings": { "nodes": 3 }, "entries": [{ "at": 4000, "fault": { "kind": "power", "node": 1, "forMs": 3000 } }] }`
 */
import { fail, ok, type Result } from '@systole/kernel';
import { diskMessages } from '@systole/stonith';
import { Ajv, type ValidateFunction } from 'ajv';
import { type TObject, type TSchema, Type } from 'typebox';
import { aimedActions, nodeRoles } from './aimed-fault.ts';
import { type FaultKind, obstacles, portFaults } from './fault.ts';
import type { FaultPlan } from './fault-plan.ts';
import {
  cloneKinds,
  memberExits,
  type OperatorCommand,
  parameterNames,
  procedureKinds,
  simulatedAgents,
  temporaryOperations,
  tieRules,
} from './operator-command.ts';
import { type ClusterSettings, fenceDelays, hintKinds, plainSettings, tieKinds } from './settings.ts';

const defaults: ClusterSettings = { ...plainSettings, multicast: true };
/** The default time between the last fault and the end of the fault phase. */
const quietMs = 10_000;

const closed = { additionalProperties: false };
const ms = Type.Number({ minimum: 0 });
const node = Type.Integer({ minimum: 1, maximum: 63 });
/** A machine that is not a member (`machine-numbers.ts`). */
const remote = Type.Integer({ minimum: 1, maximum: 1250 });
const nodes = Type.Array(node);
const disk = Type.Integer({ minimum: 1, maximum: 3 });
const whole = Type.Integer({ minimum: 0 });
const id = Type.String({ minLength: 1 });
const rate = Type.Number({ minimum: 0, maximum: 1 });
const flag = Type.Optional(Type.Boolean());
const oneOf = (...words: readonly string[]) => Type.Enum([...words]);

const serviceFields = {
  resource: id,
  node,
  killedAfter: Type.Optional(whole),
  cancelledAfterMs: Type.Optional(ms),
  isUnreachable: flag,
};

const commands: Readonly<Record<OperatorCommand['type'], TObject>> = {
  standby: Type.Object({ node }),
  online: Type.Object({ node }),
  cleanUp: Type.Object({ resource: id }),
  refresh: Type.Object({ resource: id, node: Type.Optional(node) }),
  move: Type.Object({ resource: id, node }),
  clear: Type.Object({ resource: id }),
  begin: Type.Object({ operation: oneOf(...temporaryOperations), resource: id, node }),
  clash: Type.Object({}),
  stop: Type.Object({ resource: id }),
  start: Type.Object({ resource: id }),
  maintenance: Type.Object({ node: Type.Optional(node), isOn: Type.Boolean() }),
  removeNode: Type.Object({ node }),
  fence: Type.Object({ node, action: oneOf('off', 'reboot'), via: Type.Optional(node) }),
  mistake: Type.Object({ index: whole }),
  rotateKey: Type.Object({}),
  addLink: Type.Object({ link: whole }),
  removeLink: Type.Object({ link: whole }),
  votes: Type.Object({ node, votes: whole }),
  tieRule: Type.Object({ rule: oneOf(...tieRules) }),
  quorumDevice: Type.Object({ isOn: Type.Boolean() }),
  addMember: Type.Object({ node, isTokenOld: flag }),
  removeMember: Type.Object({ node, exit: oneOf(...memberExits) }),
  replaceMember: Type.Object({ node, exit: oneOf(...memberExits), isTokenOld: flag }),
  startRemoved: Type.Object({ node, forMs: ms }),
  timing: Type.Object({ suspectMs: ms }),
  procedure: Type.Object({
    kind: oneOf(...procedureKinds),
    node,
    killedAfter: Type.Optional(whole),
    returnsAfterMs: Type.Optional(ms),
    isForced: Type.Optional(Type.Boolean()),
  }),
  renameCluster: Type.Object({}),
  heartbeat: Type.Object({ heartbeatMs: ms }),
  restore: Type.Object({ old: nodes, oldAfterMs: ms, isDamaged: flag }),
  deploy: Type.Object({ ...serviceFields, mustSucceed: flag }),
  service: Type.Object({
    ...serviceFields,
    verb: oneOf('add', 'set', 'remove'),
    isBroken: flag,
    needs: Type.Optional(Type.Array(id)),
  }),
  version: Type.Object({
    kind: oneOf('files', 'release'),
    resource: id,
    node,
    isRestarted: flag,
    hasOnce: flag,
    stopsInstance: flag,
    failure: Type.Optional(
      Type.Object({ action: oneOf('install', 'check', 'once', 'test', 'undo'), node: Type.Optional(node), forMs: ms }),
    ),
    killedAfter: Type.Optional(whole),
    cancelledAfterMs: Type.Optional(ms),
  }),
  setUpDatabase: Type.Object({
    node,
    killedAfter: Type.Optional(whole),
    cancelledAfterMs: Type.Optional(ms),
    stopFails: flag,
  }),
  volume: Type.Object({
    node,
    replaces: Type.Optional(node),
    killedAfter: Type.Optional(whole),
    cancelledAfterMs: Type.Optional(ms),
    failingTask: Type.Optional(id),
  }),
  reboot: Type.Object({
    node,
    updateMs: ms,
    update: oneOf('works', 'fails', 'breaks'),
    restartsDaemon: Type.Optional(Type.Boolean()),
    killedAfterMs: Type.Optional(ms),
  }),
  stopCluster: Type.Object({ downMs: ms }),
  quorumProceed: Type.Object({}),
  parameter: Type.Object({ resource: id, name: Type.Optional(oneOf(...parameterNames)), value: Type.Number() }),
  agentType: Type.Object({ resource: id, agent: oneOf(...simulatedAgents) }),
  managed: Type.Object({ resource: id, isOn: Type.Boolean() }),
  removeGuest: Type.Object({ resource: id }),
  cloneKind: Type.Object({ resource: id, kind: oneOf(...cloneKinds) }),
  replicas: Type.Object({ resource: id, count: Type.Integer({ minimum: 1 }) }),
  delete: Type.Object({ resource: id }),
  rename: Type.Object({ resource: id }),
  create: Type.Object({ resource: id, address: Type.Optional(Type.Number()) }),
  import: Type.Object({ resource: id, address: Type.Optional(Type.Number()) }),
};

const faults: Readonly<Record<FaultKind, TObject>> = {
  crash: Type.Object({ node, forMs: ms }),
  power: Type.Object({ node, forMs: ms }),
  powerAll: Type.Object({ forMs: ms, stallMs: Type.Optional(ms) }),
  pause: Type.Object({ node, forMs: ms }),
  suspend: Type.Object({ node, forMs: ms, stopsClock: Type.Boolean() }),
  stun: Type.Object({ leadMs: ms, cutMs: ms, forMs: ms }),
  leave: Type.Object({ node, forMs: ms }),
  copy: Type.Object({ node, forMs: ms }),
  partition: Type.Object({ side: nodes, forMs: ms }),
  cut: Type.Object({ from: nodes, to: nodes, forMs: ms }),
  port: Type.Object({ node, fault: oneOf(...portFaults), forMs: ms }),
  obstacle: Type.Object({ node, obstacle: oneOf(...obstacles), forMs: ms }),
  linkDown: Type.Object({ link: whole, forMs: ms }),
  clog: Type.Object({ side: nodes, forMs: ms }),
  swizzle: Type.Object({ nodes, gapMs: ms, forMs: ms }),
  weather: Type.Object({
    weather: Type.Object({ loss: rate, duplication: rate, spikes: rate, spikeMs: ms, corruption: rate }, closed),
    forMs: ms,
  }),
  interfaceDown: Type.Object({ node, forMs: ms, resolveMs: ms }),
  multicastLost: Type.Object({ node, forMs: ms }),
  mtu: Type.Object({ bytes: whole, forMs: ms }),
  replay: Type.Object({}),
  clockStep: Type.Object({ node, byMs: Type.Number() }),
  clockSkew: Type.Object({ node, ppm: Type.Number() }),
  starved: Type.Object({ node, lagMs: ms, forMs: ms }),
  slowSubmissions: Type.Object({ node, lagMs: ms, forMs: ms }),
  upgrade: Type.Object({ node, forMs: ms }),
  arbiterDown: Type.Object({ forMs: ms }),
  arbiterCut: Type.Object({ side: nodes, forMs: ms }),
  witness: Type.Object({
    fault: Type.Object(
      { kind: oneOf('fails', 'hangs', 'slow', 'unanswered', 'unconditional'), from: Type.Optional(nodes) },
      closed,
    ),
    forMs: ms,
  }),
  fenceDisk: Type.Object({
    disk,
    fault: Type.Object({ kind: oneOf('fails', 'hangs', 'slow'), from: Type.Optional(nodes) }, closed),
    forMs: ms,
  }),
  slotMessage: Type.Object({ disk, node, message: oneOf(...diskMessages) }),
  slotsAnew: Type.Object({ disk }),
  diskFull: Type.Object({ node, forMs: ms }),
  diskLoss: Type.Object({
    node,
    record: oneOf('cib', 'membership', 'all'),
    loss: oneOf('gone', 'cut', 'old', 'backup'),
  }),
  rot: Type.Object({ node, record: oneOf('cib', 'membership'), isTotal: flag }),
  diskHung: Type.Object({ node, forMs: ms }),
  diskReadOnly: Type.Object({ node, forMs: ms }),
  dnsDown: Type.Object({ forMs: ms }),
  diskSlow: Type.Object({ node, flushMs: ms, forMs: ms }),
  agent: Type.Object({
    fault: Type.Object(
      {
        kind: oneOf('fails', 'hangs', 'slow', 'lies', 'unkillable', 'misconfigured', 'long', 'dies', 'refuses'),
        ms: Type.Optional(ms),
        resource: id,
        operation: Type.Optional(id),
        machine: Type.Optional(node),
      },
      closed,
    ),
    forMs: ms,
  }),
  attribute: Type.Object({
    node,
    name: Type.String({ minLength: 1 }),
    values: Type.Array(Type.String(), { minItems: 1 }),
    everyMs: Type.Integer({ minimum: 1 }),
    dampenMs: Type.Optional(ms),
    forMs: ms,
  }),
  replication: Type.Object({ resource: id, nodes, keepsScore: Type.Boolean(), forMs: ms }),
  database: Type.Object({ what: oneOf('killed', 'frozen', 'disconnected', 'lagging', 'rejoined'), node, forMs: ms }),
  volumeLink: Type.Object({ forMs: ms }),
  volumeDisk: Type.Object({ node, forMs: ms }),
  volumeDiskHang: Type.Object({ node, forMs: ms }),
  volumeDiskMissing: Type.Object({ node, forMs: ms }),
  volumeRollback: Type.Object({ node, afterMs: ms, during: oneOf('power cut', 'disk failure'), forMs: ms }),
  serviceDies: Type.Object({ resource: id }),
  movedByHand: Type.Object({ resource: id, node }),
  fence: Type.Object({
    fault: Type.Object(
      {
        kind: oneOf('fails', 'hangs', 'slow', 'lies', 'staysOff', 'miswired'),
        device: id,
        from: Type.Optional(node),
        node: Type.Optional(node),
        other: Type.Optional(node),
      },
      closed,
    ),
    forMs: ms,
  }),
  remoteCut: Type.Object({ remote, members: nodes, forMs: ms }),
  remoteCrash: Type.Object({ remote, forMs: ms }),
  remotePause: Type.Object({ remote, forMs: ms }),
  remotePower: Type.Object({ remote, forMs: ms }),
  aimed: Type.Object({
    action: oneOf(...aimedActions),
    role: oneOf(...nodeRoles),
    resource: id,
    on: Type.Optional(id),
    forMs: ms,
  }),
  operator: Type.Object({ command: Type.Object({ type: oneOf(...Object.keys(commands)) }) }), // the other fields are checked by `checkCommand`
};

const settingsShape = Type.Object({
  nodes: Type.Integer({ minimum: 1, maximum: 32 }),
  careless: flag,
  spares: Type.Optional(Type.Integer({ minimum: 0, maximum: 31 })),
  remotes: Type.Optional(Type.Integer({ minimum: 0, maximum: 250 })),
  links: Type.Integer({ minimum: 1, maximum: 8 }),
  multicast: Type.Boolean(),
  corosync: flag,
  fencing: Type.Boolean(),
  watchdog: flag,
  fenceDisks: Type.Optional(Type.Enum([1, 3])),
  fenceLevels: Type.Optional(oneOf('fallback', 'twoSupplies')),
  isMiswired: flag,
  fenceDevices: Type.Optional(Type.Integer({ minimum: 1, maximum: 2 })),
  fenceDelay: Type.Optional(oneOf(...fenceDelays)),
  hasFixedScores: flag,
  graceMs: Type.Optional(ms),
  hints: Type.Optional(oneOf(...hintKinds)),
  noQuorumPolicy: oneOf('stop', 'freeze', 'demote', 'suicide', 'ignore'),
  quorum: oneOf('majority', 'twoNode', 'waitForAll', 'tieBreaker', 'lastManStanding', 'arbiter', 'arbiterLast'),
  witness: Type.Optional(oneOf('disk', 'http')),
  resources: Type.Array(
    Type.Object(
      {
        id,
        kind: oneOf('primitive', 'group', 'clone', 'promotable'),
        members: Type.Array(id),
        stickiness: Type.Number(),
        migrationThreshold: whole,
        prefers: Type.Optional(node),
        with: Type.Optional(id),
        timeoutMs: Type.Optional(ms),
        warmUpMs: Type.Optional(ms),
        migrates: flag,
        follows: Type.Optional(id),
        ip: Type.Optional(Type.String()),
        allowsDuplicates: flag,
        tie: Type.Optional(Type.Object({ kind: oneOf(...tieKinds), other: id }, closed)),
        service: Type.Optional(
          Type.Object(
            { program: oneOf('unit', 'command'), needs: Type.Optional(Type.Array(id)), isAbsent: flag },
            closed,
          ),
        ),
        guest: Type.Optional(Type.Integer({ minimum: 36, maximum: 39 })),
        replicas: Type.Optional(Type.Integer({ minimum: 1, maximum: 32 })),
      },
      closed,
    ),
  ),
  selfHealing: flag,
  gateway: flag,
  idleClients: flag,
  duplicatesByDefault: flag,
  lossDrill: flag,
  spellingSeed: Type.Optional(Type.Integer()),
  alerts: flag,
  locks: flag,
  volume: Type.Optional(oneOf('replicated', 'local')),
  job: Type.Optional(oneOf('once', 'repeats')),
  database: Type.Optional(oneOf('synchronous', 'asynchronous')),
  strictVolume: Type.Optional(Type.Boolean()),
  replicationNetwork: Type.Optional(Type.Boolean()),
  fastFailoverMs: Type.Optional(ms),
  loadMs: ms,
  isSealed: Type.Boolean(),
} satisfies Readonly<Record<keyof ClusterSettings, TSchema>>);

const ajv = new Ajv({ allErrors: true });
const validators = new Map<TObject, ValidateFunction>();

/** Validates a value against a schema. Returns the problems, each prefixed with `where`. */
function check(shape: TObject, value: object, where: string): string | undefined {
  const validate = validators.get(shape) ?? ajv.compile({ ...shape, ...closed });
  validators.set(shape, validate);
  if (validate(value)) return undefined;
  const problems = (validate.errors ?? []).map(({ instancePath, message, params }) => {
    const words = [params['additionalProperty'] ?? params['allowedValues'] ?? []].flat().join(', ');
    return `${where}${instancePath} ${message ?? 'is invalid'}${words === '' ? '' : `: ${words}`}`;
  });
  return problems.join('; ');
}

/** Parses a plan file. On failure, returns each problem with its location. */
export function readPlan(text: string): Result<FaultPlan, string> {
  let read: unknown;
  try {
    read = JSON.parse(text);
  } catch (error) {
    return fail(`invalid JSON: ${String(error)}`);
  }
  const { seed = 1, settings: given = {}, entries = [], faultsMs } = read as Partial<FaultPlan>;
  const settings = { ...defaults, ...given };
  const problems = [check(settingsShape, settings, 'settings')];
  if (!Array.isArray(entries)) return fail('entries must be a list of { "at": MILLISECONDS, "fault": { "kind": … } }');
  for (const [index, entry] of (entries as FaultPlan['entries']).entries()) {
    const where = `entries/${index}`;
    const { kind, ...fault } = entry.fault ?? {};
    const shape = faults[kind];
    if (typeof entry.at !== 'number') problems.push(`${where}/at must be a number of milliseconds`);
    else if (shape === undefined)
      problems.push(`${where}: unknown fault kind ${kind}; valid kinds are ${Object.keys(faults).join(', ')}`);
    else
      problems.push(
        check(shape, fault, where) ?? checkCommand(entry.fault, where) ?? checkNodeNumbers(fault, settings, where),
      );
  }
  const wrong = problems.filter((problem) => problem !== undefined);
  if (wrong.length > 0) return fail(wrong.join('\n'));
  const last = Math.max(0, ...entries.map(({ at }) => at));
  return ok({ seed, settings, faultsMs: faultsMs ?? last + quietMs, entries });
}

function checkNodeNumbers(fault: object, { nodes: count }: ClusterSettings, where: string): string | undefined {
  const unknown = nodesIn(fault).find((number) => number > count);
  return unknown === undefined ? undefined : `${where}: there is no node ${unknown}; the cluster has ${count}`;
}

const nodeFields = new Set(['node', 'machine', 'side', 'nodes', 'from', 'to']);

/** The node numbers that a fault refers to, at any depth. */
const nodesIn = (value: object): readonly number[] =>
  Object.entries(value).flatMap(([name, inner]: readonly [string, unknown]) => {
    if (nodeFields.has(name)) return [inner].flat() as readonly number[];
    return typeof inner === 'object' && inner !== null ? nodesIn(inner) : [];
  });

function checkCommand(fault: FaultPlan['entries'][number]['fault'], where: string): string | undefined {
  if (fault.kind !== 'operator') return undefined;
  const { type, ...command } = fault.command;
  return check(commands[type], command, `${where}/command`);
}
