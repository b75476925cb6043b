/** Connects `ConsolePeers` to the daemon: its record on disk, the membership and cluster queries. */
import type { Gathered } from '@systole/api';
import { refuseLater } from '@systole/node';
import type { Backend } from '../../http/request/backend.ts';
import { memberNames } from '@systole/status/membership';
import { unpackAnswers } from '../answers/unpack-answers.ts';
import type { RecordStore } from '../storage/record-store.ts';
import type { Logger } from '@systole/linux/system/log';
import { ConsolePeers, type KnownConsoles } from './console-peers.ts';

const record = 'consoles';
const format = 'systole-consoles/1';

type Sources = Pick<Backend, 'node' | 'now' | 'wall' | 'request' | 'events'>;

/** @throws SystoleError if a newer release wrote the record. */
export async function readKnownConsoles(store: RecordStore, now: number, log: Logger): Promise<KnownConsoles> {
  const loaded = await store.load(record);
  if (loaded.type === 'missing') return { urls: {}, revocations: [] };
  if (loaded.type === 'damaged') {
    log.error({ event: 'record.damaged' }, `${loaded.message}; all console sessions are revoked`);
    return { urls: {}, revocations: [{ at: now }] };
  }
  const { format: found, ...known } = JSON.parse(loaded.content) as KnownConsoles & { readonly format: string };
  refuseLater(found, format, `the record "${record}"`);
  return known;
}

export function openConsolePeers(
  sources: Sources,
  known: KnownConsoles,
  store: RecordStore,
  log: Logger,
): ConsolePeers {
  const peers = new ConsolePeers({
    self: sources.node.self,
    known,
    now: () => sources.wall(),
    members: () => memberNames(sources),
    ask: async (notice) => {
      const answer = await unpackAnswers(
        await sources.request({ type: 'gather', question: { what: 'console', notice } }),
      );
      if (!answer.ok) throw new Error(answer.message);
      return (answer.value as Gathered).parts;
    },
    save: (next) => store.save(record, JSON.stringify({ format, ...next })),
    complain: (error) =>
      log.warn(
        { event: 'console.failed', err: error },
        'cannot save or distribute console URLs and session revocations',
      ),
  });
  sources.events.listen(({ subsystem, event, fields }) => {
    if (event === 'node.joined') peers.membersChanged(String(fields['node']));
    else if (subsystem === 'messaging') peers.membersChanged();
  });
  return peers;
}
