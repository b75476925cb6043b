import { describe, expect, test } from 'vitest';
import { endedOf, execute, stuckProcess, VirtualHost } from './virtual-host.ts';

const killed = { type: 'signalled', signal: 'SIGKILL' } as const;
const timedOut = 2;

/** `web` runs, and its monitor is in flight. */
function monitoring(): VirtualHost {
  const host = new VirtualHost();
  host.give(execute('start'));
  host.finish('web', 0);
  host.give(execute('monitor', { intervalMs: 10_000 }));
  return host;
}

describe('an agent that cannot be killed', () => {
  test('has timed out, and the result names its process', () => {
    const host = monitoring();
    host.getStuck('web');
    expect(endedOf(host.effects).at(-1)?.record).toMatchObject({
      status: timedOut,
      exitReason: expect.stringContaining('process 4242 cannot be killed') as string,
    });
  });

  test('blocks the next operation of its resource until it has exited, and no other resource', () => {
    const host = monitoring();
    const id = host.getStuck('web');
    host.give(execute('stop'), execute('start', { resource: 'db' }));
    expect(host.agents).toEqual(['db start']);

    host.give({ type: 'processGone', id });
    expect(host.agents).toEqual(['db start', 'web stop']);
    expect(host.timers.has('lrm/delay/web')).toBe(false);
  });

  test('makes the stop that cancelled it fail after the timeout of the stop', () => {
    const host = monitoring();
    host.give(execute('stop', { timeoutMs: 4000 }));
    host.getStuck('web', killed);
    expect(host.timers.get('lrm/delay/web')).toBe(4000);

    expect(endedOf(host.expire('lrm/delay/web'))).toMatchObject([
      { hasSucceeded: false, record: { operation: 'stop', status: timedOut } },
    ]);
    expect(host.agents).toEqual([]);
  });

  test('still blocks after a cleanup', () => {
    const host = new VirtualHost();
    host.give(execute('monitor', { expectedExitCode: 7 }));
    host.getStuck('web');
    host.give({ type: 'forget', resource: 'web', isGivenAway: true }, execute('start'));
    expect(host.agents).toEqual([]);
  });

  test('does not keep a restarted daemon out of the cluster, which learns that the resource has failed', () => {
    const before = monitoring();
    const id = before.getStuck('web');
    const host = new VirtualHost();
    host.give({ type: 'restore', saved: [...before.disk.values()], survivors: [id], hasRebooted: false });
    host.give(stuckProcess(id, killed));

    const ready = host.expire('lrm/delay/web').find((effect) => effect.type === 'ready');
    expect(ready?.history[0]?.operations.at(-1)).toMatchObject({ status: timedOut });
    host.give(execute('stop'));
    expect(host.agents).toEqual([]);
  });

  test('does not let a blocked start begin after quorum was lost', () => {
    const host = monitoring();
    const id = host.getStuck('web');
    host.give(execute('start'));
    host.refusal = 'quorum is lost here';
    host.give({ type: 'processGone', id });
    expect(host.agents).toEqual([]);
  });
});
