/** `systole postgresql encrypt`: `service set --tls` for the database of this node. */
import type { Context } from '../../shell/context.ts';
import { runService } from '../service/command.ts';
import { localPair } from './local-pair.ts';

export async function encrypt(context: Context, args: readonly string[]): Promise<void> {
  const { clone: name } = await localPair(context, args);
  await runService(context, { verb: 'set', name, definition: { tls: true }, commandLine: 'postgresql encrypt' });
}
