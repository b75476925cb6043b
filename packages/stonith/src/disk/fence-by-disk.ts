/**
 * The actions of the `fence_disk` agent, as I/O-free procedures whose disk commands the agent executes. `off` and
 * `reboot` write a message (a poison pill), wait, and read it back. `reset-confirmation.ts` decides whether that confirms a
 * reset.
 */
import { sameName } from '@systole/kernel/node-name';
import type { DiskCommand, DiskResponse } from './disk-command.ts';
import type { DiskMessage } from './layout.ts';
import { hasWatchdog, isStillValid, type WrittenMessage, estimateConfirmation } from './reset-confirmation.ts';
import { neededToWrite } from './majority.ts';

export type AgentStep =
  /** Run a command on each of these disks concurrently, and resume with their responses. */
  | { readonly type: 'commands'; readonly disks: readonly string[]; readonly commandFor: (disk: string) => DiskCommand }
  /** Wait, and resume with no responses. */
  | { readonly type: 'pause'; readonly ms: number };

export type AgentProcedure = Generator<AgentStep, FenceAnswer, readonly DiskResponse[]>;

/** The agent's exit code, standard output and error message. */
export interface FenceAnswer {
  readonly code: number;
  readonly out?: string;
  readonly complaint?: string;
}

export interface FenceOptions {
  readonly disks: readonly string[];
  readonly target: string;
  /** The node name recorded as the sender of a message. */
  readonly sender: string;
  /** `assumed`: trust that the target's watcher has a watchdog although its slot does not say so, as with sbd. */
  readonly watcher: 'known' | 'assumed';
  readonly report: (text: string) => void;
}

const messageFor: Readonly<Record<string, DiskMessage>> = { off: 'off', reboot: 'reset', on: 'clear' };

const toAll = (disks: readonly string[], command: DiskCommand): AgentStep => ({
  type: 'commands',
  disks,
  commandFor: () => command,
});

const problemsOf = (responses: readonly DiskResponse[]): string =>
  responses.flatMap(({ disk, problem }) => (problem === undefined ? [] : [`${disk} ${problem}`])).join('; ');

export function* fenceByDisk(action: string, options: FenceOptions): AgentProcedure {
  switch (action) {
    case 'off':
    case 'reboot':
      return yield* writeResetMessage(messageFor[action] ?? 'reset', options);
    case 'on':
      return yield* clearMessage(options);
    case 'status':
      return yield* status(options);
    case 'list':
      return yield* list(options);
    case 'monitor':
    case 'validate-all':
      return yield* monitor(options);
    default:
      return { code: 1, complaint: `unsupported action "${action}"` };
  }
}

function* writeResetMessage(
  message: DiskMessage,
  { disks, target, sender, watcher, report }: FenceOptions,
): AgentProcedure {
  // Do not write a message that cannot confirm a reset. Repeated attempts would only keep the node from rejoining.
  const described = yield toAll(disks, { type: 'describe' });
  const chance = estimateConfirmation(slotsOf(described, target), disks.length, watcher === 'assumed');
  if (chance.type === 'useless')
    return { code: 1, complaint: [problemsOf(described), chance.reason].filter(Boolean).join('; ') };
  const responses = yield toAll(disks, { type: 'post', node: target, letter: { message, from: sender } });
  const written = responses.flatMap(({ disk, found }): readonly WrittenMessage[] =>
    found?.taken === undefined ? [] : [{ disk, taken: found.taken, msgwaitS: found.header.msgwaitS }],
  );
  const problems = problemsOf(responses);
  if (problems !== '') report(problems);
  const expected = estimateConfirmation(written, disks.length, watcher === 'assumed');
  if (expected.type === 'useless') return { code: 1, complaint: expected.reason };
  report(`wrote "${message}" for ${target}; waiting ${expected.ms / 1000} s for it to take effect`);
  yield { type: 'pause', ms: expected.ms };
  const counting = written.filter((one) => hasWatchdog(one, watcher === 'assumed'));
  const slots = new Map(counting.map(({ disk, taken }) => [disk, taken]));
  const after = yield {
    type: 'commands',
    disks: [...slots.keys()],
    commandFor: (disk) => ({ type: 'read', slot: slots.get(disk)?.slot ?? 0 }),
  };
  const valid = after.filter(({ disk, found }) => {
    const taken = slots.get(disk);
    return found !== undefined && taken !== undefined && isStillValid(found.letter, taken);
  });
  if (valid.length >= neededToWrite(disks.length)) return { code: 0 };
  const others = after.map(({ disk, found, problem }) => {
    const { message: stands = 'nonsense', from = '?' } = found?.letter ?? {};
    return `${disk}: ${problem ?? `"${stands}" from ${from}`}`;
  });
  return {
    code: 1,
    complaint: `the message was overwritten or unreadable, so ${target} may not have seen it: ${others.join('; ')}`,
  };
}

/** The target's slots, as if a message had been written to each. */
const slotsOf = (described: readonly DiskResponse[], target: string): readonly WrittenMessage[] =>
  described.flatMap(({ disk, found }) => {
    const taken = found?.slots?.find(({ node }) => sameName(node, target));
    return found === undefined || taken === undefined ? [] : [{ disk, taken, msgwaitS: found.header.msgwaitS }];
  });

/** Clears the target's mailbox, which lets a node configured with `start: clean` start. */
function* clearMessage({ disks, target, sender }: FenceOptions): AgentProcedure {
  const responses = yield toAll(disks, { type: 'post', node: target, letter: { message: 'clear', from: sender } });
  const isDone = responses.filter(({ found }) => found !== undefined).length >= neededToWrite(disks.length);
  return isDone ? { code: 0 } : { code: 1, complaint: problemsOf(responses) };
}

/** Reports off (exit code 2) while a reset message is present, which means that the node has not started since. */
function* status({ disks, target }: FenceOptions): AgentProcedure {
  const responses = yield toAll(disks, { type: 'describe' });
  const slots = responses.flatMap(({ found }) => found?.slots ?? []).filter(({ node }) => sameName(node, target));
  if (slots.length < neededToWrite(disks.length)) {
    const problems = problemsOf(responses);
    return { code: 1, complaint: problems === '' ? `${target} does not have a slot on enough disks` : problems };
  }
  const isOff = slots.some(
    ({ letter: mailbox }) => mailbox !== undefined && ['reset', 'off', 'crashdump'].includes(mailbox.message),
  );
  return { code: isOff ? 2 : 0 };
}

function* list({ disks }: FenceOptions): AgentProcedure {
  const responses = yield toAll(disks, { type: 'describe' });
  const problems = problemsOf(responses);
  if (responses.filter(({ found }) => found !== undefined).length < neededToWrite(disks.length)) {
    return { code: 1, complaint: problems };
  }
  const names = new Set(responses.flatMap(({ found }) => found?.slots ?? []).map(({ node }) => node));
  return { code: 0, out: [...names].map((node) => `${node},`).join('\n') };
}

/** Succeeds if enough disks are readable and their timeouts agree. */
function* monitor({ disks }: FenceOptions): AgentProcedure {
  const responses = yield toAll(disks, { type: 'describe' });
  const headers = responses.flatMap(({ found }) => (found === undefined ? [] : [found.header]));
  const problems = problemsOf(responses);
  if (headers.length < neededToWrite(disks.length)) return { code: 1, complaint: problems };
  const times = new Set(headers.map(({ watchdogS, msgwaitS }) => `${watchdogS} and ${msgwaitS} s`));
  if (times.size > 1) {
    const complaint = `the disks have different timeouts (watchdog and msgwait): ${[...times].join(', ')}`;
    return { code: 1, complaint };
  }
  return problems === '' ? { code: 0 } : { code: 0, complaint: problems };
}
