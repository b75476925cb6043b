/** Translates keepalived's email notifications into an alert. */
import { quote } from '@systole/language/text/quote';
import { attributePairs, type Output } from '../output.ts';
import { endpoint } from '../ruleset.ts';
import type { Directive } from './syntax.ts';
import type { Definitions } from './trackers.ts';

/** keepalived sends email only if `smtp_alert` is set, however the recipients are configured. */
export function writeMail(nodes: readonly Definitions[], output: Output): void {
  const alerts = new Set<string>();
  for (const { root, globals } of nodes) {
    const blocks = root.children.filter(({ keyword }) => keyword === 'vrrp_instance' || keyword === 'vrrp_sync_group');
    const switches = [
      ...blocks.map((block) => block.flag('smtp_alert')),
      globals.flag('smtp_alert'),
      globals.flag('smtp_alert_vrrp'),
    ];
    if (!switches.includes(true)) continue;
    const server = globals.get('smtp_server');
    const recipients = globals
      .entries('notification_email')
      .flatMap(({ words }) => words)
      .filter((word) => word.includes('@'));
    if (server === undefined || recipients.length === 0) {
      root.report.add(
        'known',
        blocks[0] ?? root,
        'smtp_alert has no effect without smtp_server and an address in notification_email',
      );
      continue;
    }
    root.report.add('different', server, "email is sent in Systole's format, and also reports other cluster events");
    alerts.add(alertClauses(server, globals.get('notification_email_from')?.value, recipients));
  }
  if (alerts.size > 0) output.section('Email notifications');
  // Nodes usually differ only in the sender, and one alert covers the whole cluster.
  const distinct = new Map([...alerts].toReversed().map((clauses) => [clauses.replace(/ from=\S+/, ''), clauses]));
  for (const clauses of distinct.values()) output.statement(`alert ${output.id('mail')} systole:mail`, clauses);
}

function alertClauses(server: Directive, from: string | undefined, recipients: readonly string[]): string {
  const port = server.toNumber(server.args[1] ?? '25');
  const attributes = attributePairs({
    server: endpoint(server.value, port),
    from: from?.includes('@') === true ? from : undefined,
  });
  return `attributes ${attributes} ${recipients.map((to) => `to ${quote(to)}`).join(' ')}`;
}
