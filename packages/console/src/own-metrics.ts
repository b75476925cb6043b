/** The metrics of this process in the Prometheus text format. They are appended to the daemon's. */
import { X509Certificate } from 'node:crypto';
import type { Published } from './settings.ts';

export class OwnMetrics {
  readonly #answers = new Map<number, number>();

  /** Counts a response to a browser by its HTTP status. */
  answered(status: number): void {
    this.#answers.set(status, (this.#answers.get(status) ?? 0) + 1);
  }

  text({ certificate, settings: { cluster } }: Published, streams: number): string {
    const label = `cluster="${cluster.replaceAll(/["\\]/g, String.raw`\$&`)}"`;
    const left = Math.round((Date.parse(new X509Certificate(certificate).validTo) - Date.now()) / 1000);
    const answers = [...this.#answers].map(([status, count]) => [`${label},answer="${status}"`, count] as const);
    return [
      ...metric('certificate_seconds_left', 'gauge', 'seconds until the TLS certificate of this port expires', [
        [label, left],
      ]),
      ...metric('console_streams', 'gauge', 'open console status streams on this node', [[label, streams]]),
      ...metric('console_requests_total', 'counter', 'responses to browsers on this node, by HTTP status', answers),
    ].join('');
  }
}

const metric = (
  name: string,
  type: 'gauge' | 'counter',
  help: string,
  values: readonly (readonly [labels: string, value: number])[],
): readonly string[] => [
  `# HELP systole_${name} ${help}\n# TYPE systole_${name} ${type}\n`,
  ...values.map(([labels, value]) => `systole_${name}{${labels}} ${value}\n`),
];
