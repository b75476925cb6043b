import type { FencingRow, UncleanReboot } from '@systole/api';
import { expect, test } from 'vitest';
import { collectFindings } from '../../src/findings/findings.ts';
import { fencingRow, node, report } from '../status-report.ts';

const at = 1_800_000_000_000;

const fencedAt = (endedAt: number): FencingRow => fencingRow({ startedAt: endedAt - 60_000, endedAt });

const causes = (uncleanReboot: UncleanReboot, fencing: readonly FencingRow[], now = at + 60_000): unknown =>
  collectFindings(report({ nodes: [node('n1'), node('n2', { uncleanReboot })], fencing }), now)
    .filter(({ code }) => code === 'node.rebooted')
    .map(({ cause }) => cause);

test('an unclean reboot is shown for a day', () => {
  expect(causes({ at }, [])).toEqual([expect.stringContaining('it lost power')]);
  expect(causes({ at }, [], at + 25 * 3_600_000)).toEqual([]);
});

test('a fencing explains the reboot, unless it was earlier or the node has recorded another cause', () => {
  expect(causes({ at }, [fencedAt(at + 1000)])).toEqual([]);
  expect(causes({ at }, [fencedAt(at - 1000)])).toHaveLength(1);
  expect(causes({ at, cause: 'its watchdog reset it' }, [fencedAt(at + 1000)])).toEqual(['its watchdog reset it']);
});

test('watchdog fencing claims no reboot, so the reboot is reported by itself', () => {
  expect(causes({ at }, [{ ...fencedAt(at + 1000), devices: ['watchdog'] }])).toHaveLength(1);
});
