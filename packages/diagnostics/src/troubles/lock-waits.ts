/** For whom locks wait that machines share: cluster file systems and shared volume groups stand still meanwhile. */
import type { LockspaceRow, Trouble } from '@systole/api';
import { formatSpan } from '../text/time.ts';
import { certainlyOff } from '@systole/language/edits/cures';

/** What takes less is how long a change of members takes. */
const shortMs = 1000;

/** Agents of what takes such locks. */
export const lockingAgents: readonly string[] = ['controld', 'lvmlockd', 'LVM-activate', 'Filesystem'];

export const lockWaits = (lockspaces: readonly LockspaceRow[] = []): readonly Trouble[] =>
  lockspaces.flatMap(({ name, waitsFor }): readonly Trouble[] => {
    if (waitsFor === undefined || waitsFor.forMs < shortMs) return [];
    const { what, nodes, forMs } = waitsFor;
    const [first = ''] = nodes;
    const who = nodes.join(', ');
    const since = `locks of ${name} have waited for ${formatSpan(forMs)}`;
    const rest = { about: first === '' ? {} : { node: first }, cures: [] };
    switch (what) {
      case 'proof':
        return [
          {
            ...rest,
            code: 'locks.proof',
            level: 'error',
            text: `${since}: for the proof that ${who} ${nodes.length === 1 ? 'is' : 'are'} off, or back`,
            advice: 'whether it is being fenced: systole stonith history',
            cures: [certainlyOff(first)],
          },
        ];
      case 'quorum':
        return [
          {
            ...rest,
            code: 'locks.quorum',
            level: 'error',
            text: `${since}: for quorum`,
            advice: 'systole quorum status says who is missing',
          },
        ];
      case 'report':
        return [
          {
            ...rest,
            code: 'locks.report',
            level: 'warning',
            text: `${since}: for ${who} to say what is mounted there`,
            advice: 'a release that does not share locks never will: upgrade it',
          },
        ];
      case 'stop':
        return [
          {
            ...rest,
            code: 'locks.stop',
            level: 'warning',
            text: `${since}: for the kernel of ${who} to stop`,
            advice: 'look there: dmesg, systole history events',
          },
        ];
    }
  });
