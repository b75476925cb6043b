/** `systole alert test`: sends a test notification from this node and reports the result for each recipient. */
import type { Context } from '../shell/context.ts';
import { exitStatus } from '../shell/failure.ts';
import { table } from '../render/table.ts';

export async function testAlerts(context: Context, [alert]: readonly string[]): Promise<number> {
  const { recipients: rows } = await context.client.testAlerts(alert === undefined ? {} : { alert });
  context.answer(rows, () =>
    rows.length === 0
      ? 'no alerts are configured; to add one: systole configure alert ops systole:mail to ops@example.com'
      : table(
          rows.map(({ alert: id, recipient, isOk, durationMs, problem }) => [
            id,
            recipient,
            isOk ? `delivered in ${(durationMs / 1000).toFixed(1)} s` : `delivery failed: ${problem ?? ''}`,
          ]),
        ),
  );
  return rows.some(({ isOk }) => !isOk) ? exitStatus.failed : exitStatus.done;
}
