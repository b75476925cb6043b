/**
 * Engines that each violate the contract in one way, by altering the real engine's inputs or effects. The guarantees
 * must detect every one.
 */
import type { Engine, EngineEffect, EngineInput, EngineOptions } from '../src/context/contract.ts';
import { createEngine } from '../src/engine.ts';

export interface BrokenEngine {
  readonly name: string;
  /** A prefix of the rule of the guarantee that must detect it. */
  readonly noticedBy: string;
  readonly make: (options: EngineOptions) => Engine;
}

/** An engine with altered effects. `make` is called once per engine, so the filter can keep state. */
const withEffects =
  (make: (options: EngineOptions) => (effect: EngineEffect) => readonly EngineEffect[]) =>
  (options: EngineOptions): Engine => {
    const engine = createEngine(options);
    const change = make(options);
    return {
      step: (input, now) => engine.step(input, now).flatMap(change),
      wakeAt: () => engine.wakeAt(),
      isHeartbeatPrepared: (now) => engine.isHeartbeatPrepared(now),
      status: (now) => engine.status(now),
    };
  };

/** An engine with altered inputs. */
const withInputs =
  (change: (input: EngineInput) => EngineInput) =>
  (options: EngineOptions): Engine => {
    const engine = createEngine(options);
    return {
      step: (input, now) => engine.step(change(input), now),
      wakeAt: () => engine.wakeAt(),
      isHeartbeatPrepared: (now) => engine.isHeartbeatPrepared(now),
      status: (now) => engine.status(now),
    };
  };

/** Alters every tenth delivery. */
const everyTenth = (change: (effect: EngineEffect) => readonly EngineEffect[], only?: number) =>
  withEffects(({ configuration }) => {
    let count = 0;
    return (effect) => {
      if (effect.type !== 'deliver' || (only !== undefined && configuration.self !== only)) return [effect];
      count += 1;
      return count % 10 === 0 ? change(effect) : [effect];
    };
  });

export const brokenEngines: readonly BrokenEngine[] = [
  {
    name: 'delivers a message twice',
    noticedBy: 'all members deliver every message',
    make: everyTenth((effect) => [effect, effect]),
  },
  {
    name: 'skips a message on one node',
    noticedBy: 'members that move together',
    make: everyTenth(() => [], 2),
  },
  {
    name: 'reorders two messages on one node',
    noticedBy: 'all members deliver every message',
    make: withEffects(({ configuration }) => {
      let kept: EngineEffect | undefined;
      return (effect) => {
        if (configuration.self !== 3 || effect.type !== 'deliver') return [effect];
        if (kept === undefined && effect.sequence % 7 === 0) {
          kept = effect;
          return [];
        }
        const late = kept === undefined ? [] : [kept];
        kept = undefined;
        return [effect, ...late];
      };
    }),
  },
  {
    name: 'truncates large messages',
    noticedBy: 'a one-megabyte message',
    make: withEffects(
      () => (effect) =>
        effect.type === 'deliver' && effect.body.length > 100_000
          ? [{ ...effect, body: effect.body.subarray(0, 65_536) }]
          : [effect],
    ),
  },
  {
    name: 'activates a view as soon as it has installed it',
    noticedBy: 'connected nodes',
    make: withEffects(() => (effect) => {
      if (effect.type === 'viewActive') return [];
      return effect.type === 'view' ? [effect, { type: 'viewActive', view: effect.view.tag }] : [effect];
    }),
  },
  {
    name: 'lists the members in a different order',
    noticedBy: 'connected nodes',
    make: withEffects(({ configuration }) => (effect) => {
      if (effect.type !== 'view' || configuration.self !== 2) return [effect];
      return [{ ...effect, view: { ...effect.view, members: effect.view.members.toReversed() } }];
    }),
  },
  {
    name: 'does not report rejected messages',
    noticedBy: 'every message is accepted',
    make: withEffects(() => (effect) => (effect.type === 'rejected' ? [] : [effect])),
  },
  {
    name: 'rejects a message that was delivered',
    noticedBy: 'partitions merge',
    make: withEffects(() => (effect) => {
      if (effect.type !== 'accepted' || effect.handle % 10 !== 0) return [effect];
      return [{ type: 'rejected', handle: effect.handle, reason: 'viewEnded' }];
    }),
  },
  {
    name: 'delivers safe messages without waiting',
    noticedBy: 'a safe message',
    make: withInputs((input) =>
      input.type === 'submit' && input.service === 'safe' ? { ...input, service: 'agreed' } : input,
    ),
  },
  {
    name: 'counts a failed write as stored',
    noticedBy: 'a durable message',
    make: withInputs((input) => (input.type === 'persisted' ? { ...input, ok: true } : input)),
  },
  {
    name: 'reports a crash as a graceful leave',
    noticedBy: 'a restarted node',
    make: withEffects(() => (effect) => {
      if (effect.type !== 'view') return [effect];
      return [{ ...effect, departed: effect.departed.map((one) => ({ ...one, cause: 'left' })) }];
    }),
  },
  {
    name: 'reports a graceful leave as a crash on one node',
    noticedBy: 'a graceful leave',
    make: withEffects(({ configuration }) => (effect) => {
      if (effect.type !== 'view' || configuration.self !== 1) return [effect];
      return [{ ...effect, departed: effect.departed.map((one) => ({ ...one, cause: 'lost' })) }];
    }),
  },
  {
    name: 'never gives up quorum',
    noticedBy: 'only the majority partition',
    make: withEffects(() => (effect) => (effect.type === 'quorum' && effect.state.state !== 'held' ? [] : [effect])),
  },
  {
    name: 'keeps quorum after a pause',
    noticedBy: 'a paused node',
    make: withEffects(
      () => (effect) =>
        effect.type === 'quorum' && effect.state.reason.includes('confirmation')
          ? [{ ...effect, state: { ...effect.state, state: 'held' } }]
          : [effect],
    ),
  },
  {
    name: 'does not report the survivors when a view ends',
    noticedBy: 'members that move together',
    make: withEffects(() => (effect) => (effect.type === 'viewEnding' ? [] : [effect])),
  },
];
