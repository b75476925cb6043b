/** `systole postgresql encrypt`: `service set --tls` for the database of this node. */
import type { Context } from '../../shell/context.ts';
import { runService } from '../service/command.ts';
import { readPair } from './recovery.ts';

export async function encrypt(context: Context, args: readonly string[]): Promise<void> {
  const { clone: name } = (await readPair(context, args)).pair;
  await runService(context, { verb: 'set', name, definition: { tls: true }, commandLine: 'postgresql encrypt' });
}
