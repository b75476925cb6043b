/** `systole resilience`: the table of single failures and their consequences. */
import type { Loss, Resilience } from '@systole/api';
import { printableValues } from '@systole/kernel';
import { table } from '../render/table.ts';
import type { Context } from '../shell/context.ts';

export async function resilience(context: Context): Promise<void> {
  const result = await context.client.resilience({ wait: true });
  context.answer(result, () => render(printableValues(result)));
}

const nameOf = ({ kind, name }: Loss): string => (kind === 'arbiter' ? name : `${kind.replace('-', ' ')} ${name}`);

function render({ summary, fix: firstFix, otherWeakPoints = [], recentDifferences = [], losses }: Resilience): string {
  if (losses.length === 0) return `${summary}.`;
  const rows = losses.flatMap((loss) => {
    const [first = '', ...more] = loss.problems.flatMap(({ text, fix }) => [text, `→ ${fix}`]);
    return [[nameOf(loss), loss.isSurvived ? 'yes' : 'NO', first], ...more.map((line) => ['', '', line])];
  });
  const head = [
    `${summary}.`,
    ...(firstFix === undefined ? [] : [`  → ${firstFix}`]),
    ...otherWeakPoints.flatMap(({ text, fix }) => [`Also: ${text}.`, `  → ${fix}`]),
    ...recentDifferences.map(
      ({ text }) => `Note: ${text}; tolerated for now, because a deployment may be in progress.`,
    ),
  ];
  return `${head.join('\n')}\n\n${table([['Loss of', 'Survived', 'Consequence'], ...rows])}`;
}
