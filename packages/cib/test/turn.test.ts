import { describe, expect, it } from 'vitest';
import {
  applyChange,
  type Cib,
  claimTurn,
  diff,
  emptyCib,
  exportCib,
  type Procedure,
  type TurnClaim,
  withProcedure,
} from '../src/index.ts';
import { checkChangedCib } from '../src/schema/check.ts';

const claim = (runId: string, kind: string, node: string): TurnClaim => ({
  runId,
  kind,
  node,
  holder: 'n1',
  user: 'root',
  command: `cluster ${kind} ${node}`,
  startedAt: 100,
  step: 'starting',
});

const removal = claim('a', 'remove', 'n2');
const held = withProcedure(emptyCib, removal);
const applies = (cib: Cib, seen: Cib, next: Procedure | undefined): boolean =>
  applyChange(cib, diff(seen, withProcedure(seen, next))).ok;

describe('the cluster-wide turn', () => {
  it('goes to the first of two simultaneous claims', () => {
    expect(applies(emptyCib, emptyCib, removal)).toBe(true);
    expect(applies(held, emptyCib, claim('b', 'remove', 'n3'))).toBe(false);
  });

  it('is refused to another procedure, and to the same one on another node', () => {
    expect(claimTurn(held, claim('b', 'reboot', 'n2'))).toEqual({ ok: false, error: removal });
    expect(claimTurn(held, claim('b', 'remove', 'n3'))).toEqual({ ok: false, error: removal });
  });

  it('is resumed with its step and what it must restore, but without its failure', () => {
    const progress = { step: 'moving resources', restoresOnline: true } as const;
    const failed = withProcedure(emptyCib, { ...removal, ...progress, failure: 'timed out', deadline: 5 });
    const value = { ...removal, ...progress, runId: 'b' };
    expect(claimTurn(failed, { ...claim('b', 'remove', 'n2'), startedAt: 200 })).toEqual({ ok: true, value });
  });

  it('cannot be updated or released by a run that was cancelled or replaced', () => {
    for (const now of [emptyCib, withProcedure(emptyCib, { ...removal, runId: 'b' })]) {
      expect(applies(now, held, { ...removal, failure: 'timed out' })).toBe(false);
      expect(applies(now, held, undefined)).toBe(false);
    }
  });

  it('is a valid part of the status that changes neither the configuration version nor the XML', () => {
    expect(checkChangedCib(emptyCib, held).ok).toBe(true);
    const applied = applyChange(emptyCib, diff(emptyCib, held));
    expect(applied.ok && applied.value.version.epoch).toBe(emptyCib.version.epoch);
    expect(exportCib(held)).toBe(exportCib(emptyCib));
  });
});
