/** The programs that daemons start on their machines: resource agents, fence agents and alert senders. */
import type { StartProcess } from '@systole/kernel';
import { between, share } from '../determinism/random-choices.ts';
import { isFileSystem } from '../plan/settings.ts';
import type { Databases } from './databases/databases.ts';
import { fenceDescription, type FenceDevices, parseFenceInput } from './fencing/fence-devices.ts';
import type { FenceDisks } from './fencing/fence-disks.ts';
import { type HealthChecks, isHealthCheck } from './health-checks.ts';
import type { LockKernels } from './locks/lock-kernels.ts';
import type { Machine, Program, Programs, RunningProcess } from './machines/machine.ts';
import { isCopy, isRemoteMachine } from './machines/machine-names.ts';
import { agentDescription, type Agents, isDatabaseAgent, isVolumeAgent } from './services/agents.ts';
import { isAlertMessage } from './services/alert-messages.ts';
import { definitionIn } from './services/definitions.ts';
import { volumeDescription, type Volumes } from './volumes/volumes.ts';

export interface ProgramParts {
  readonly seed: number;
  readonly agents: Agents;
  readonly checks: HealthChecks;
  readonly fence: FenceDevices;
  readonly fenceDisks: FenceDisks | undefined;
  readonly locks: LockKernels | undefined;
  readonly databases: Databases | undefined;
  readonly volumes: Volumes | undefined;
}

export function programsWith(parts: ProgramParts): Programs {
  return (machine, effect) => {
    if (isVolumeAgent(effect) && parts.volumes !== undefined)
      return effect.argv[1] === 'meta-data' ? volumeMetadata : parts.volumes.program(machine, effect);
    if (isDatabaseAgent(effect) && effect.argv[1] !== 'meta-data' && parts.databases !== undefined)
      return parts.databases.program(machine, effect);
    if (effect.id.startsWith('admission/')) return admissionMetadata(effect);
    if (isHealthCheck(effect)) return parts.checks.program(machine.id, effect);
    if (isAlertMessage(effect)) return messenger(machine, effect, parts);
    if (effect.argv[0]?.includes('/fence') === true) return fenceAgent(machine, effect, parts);
    return effect.argv[1] === 'meta-data' ? description(machine, effect, parts) : agent(machine, effect, parts);
  };
}

const harmless = { ignoresTerm: false, interrupt: (): void => undefined } as const;

function fenceAgent(machine: Machine, { stdin }: StartProcess, { fence, fenceDisks }: ProgramParts): Program {
  const run = ({ later, isOver, exit }: RunningProcess): void => {
    const input = parseFenceInput(stdin);
    if (input.action === 'metadata') later(10, () => exit(0, fenceDescription, ''));
    else if (input.disks.length > 0) {
      // A copy of a machine has no access to the shared disks.
      if (!isCopy(machine.id))
        fenceDisks?.fence({ machine, isOver }, input, ({ code, stdout, stderr }) => exit(code, stdout, stderr));
    } else {
      const answer = fence.run(machine.id, input);
      if (answer.durationMs === undefined) return;
      later(answer.durationMs, () => {
        const result = answer.end();
        if (result !== undefined) exit(result.code, result.stdout, result.stderr);
      });
    }
  };
  return { ...harmless, run };
}

/** The program that sends an alert. The recipient can be slow or reject it. */
const messenger = (machine: Machine, { id }: StartProcess, { seed }: ProgramParts): Program => ({
  ...harmless,
  run: ({ later, exit }) =>
    later(between(20, 900, seed, 'message', machine.id, id), () =>
      exit(share(seed, 'refused', machine.id, id) < 0.1 ? 1 : 0, '', ''),
    ),
});

const admissionMetadata = ({ argv }: StartProcess): Program => ({
  ...harmless,
  run: ({ later, exit }) =>
    later(0, () => exit(0, argv[1] === 'meta-data' ? agentDescription(argv[0]) : fenceDescription, '')),
});

const volumeMetadata: Program = {
  ...harmless,
  run: ({ later, exit }) => later(0, () => exit(0, volumeDescription, '')),
};

const description = (machine: Machine, { argv }: StartProcess, { seed }: ProgramParts): Program => ({
  ...harmless,
  run: ({ later, exit }) =>
    later(between(5, 20, seed, 'describe', machine.id), () => exit(0, agentDescription(argv[0]), '')),
});

const MOUNT_POLL_MS = 50;

function agent(machine: Machine, { argv, environment }: StartProcess, { agents, locks }: ProgramParts): Program {
  const [operation, definition] = [argv[1] ?? '', definitionIn({ argv, environment })];
  const target = environment['OCF_RESKEY_CRM_meta_migrate_target'];
  const { durationMs, end, ignoresTerm, interrupt, isStuck } = agents.begin(machine.id, definition, operation, target);
  const isMountOrUnmount =
    isFileSystem(definition.instance) &&
    !isRemoteMachine(machine.id) &&
    (operation === 'start' || operation === 'stop');
  const run = ({ later, exit }: RunningProcess): void => {
    const finish = (): void => {
      if (isMountOrUnmount && locks?.setMounted(machine, operation === 'start') === false)
        return later(MOUNT_POLL_MS, finish);
      const { code, reason } = end();
      exit(code, '', reason);
    };
    if (durationMs !== undefined) later(durationMs, finish);
  };
  return { ignoresTerm, interrupt, run, isStuck };
}
