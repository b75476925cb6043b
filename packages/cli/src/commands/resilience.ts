/** `systole resilience`: the table of single failures and their consequences. */
import type { FencingEvidence, Loss, Resilience } from '@systole/api';
import { formatDate } from '@systole/diagnostics/text/time';
import { printableValues } from '@systole/kernel';
import { table } from '../render/table.ts';
import type { Context } from '../shell/context.ts';

export async function resilience(context: Context): Promise<void> {
  const result = await context.client.getResilience({ wait: true });
  context.answer(result, () => {
    const shown = printableValues(result);
    const { fencing, suggestion, fastFailovers } = shown;
    return [
      render(shown),
      ...(fastFailovers === undefined
        ? []
        : [`Fast failover, without waiting for fencing: ${fastFailovers.join(', ')}`]),
      ...(fencing === undefined ? [] : [renderFencing(fencing)]),
      ...(suggestion === undefined ? [] : [`Note: ${suggestion.text}.\n  → ${suggestion.fix}`]),
    ].join('\n\n');
  });
}

const nameOf = ({ kind, name }: Loss): string => (kind === 'arbiter' ? name : `${kind.replace('-', ' ')} ${name}`);

function render(result: Resilience): string {
  const { summary, fix: firstFix, assumption, otherWeakPoints = [], recentDifferences = [], losses } = result;
  if (losses.length === 0) return `${summary}.`;
  const rows = losses.flatMap((loss) => {
    const [first = '', ...more] = loss.problems.flatMap(({ text, fix }) => [text, `→ ${fix}`]);
    return [[nameOf(loss), loss.isSurvived ? 'yes' : 'NO', first], ...more.map((line) => ['', '', line])];
  });
  const head = [
    `${summary}.`,
    ...(firstFix === undefined ? [] : [`  → ${firstFix}`]),
    ...otherWeakPoints.flatMap(({ text, fix }) => [`Also: ${text}.`, `  → ${fix}`]),
    ...(assumption === undefined ? [] : [`The analysis assumes that ${assumption.text}.`, `  → ${assumption.fix}`]),
    ...recentDifferences.map(
      ({ text }) => `Note: ${text}; tolerated for now, because a deployment may be in progress.`,
    ),
  ];
  return `${head.join('\n')}\n\n${table([['Loss of', 'Survived', 'Consequence'], ...rows])}`;
}

function renderFencing({ nodes, limitations }: FencingEvidence): string {
  const rows = nodes.map(({ node, provenAt, devices = [], testCommand }) =>
    provenAt === undefined
      ? [node, 'never tested', testCommand === undefined ? '' : `→ ${testCommand}`]
      : [node, `proven on ${formatDate(provenAt)}`, `by ${devices.join(', ')}`],
  );
  const notes = limitations.flatMap(({ text, fix }) => [`Note: ${text}.`, `  → ${fix}`]);
  return [table([['Fencing of', 'State', ''], ...rows]), ...notes].join('\n');
}
