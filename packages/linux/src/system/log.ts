/** One JSON line an event to standard output: pino, a stable event name, then the sentence. */
import { printable, printableJson } from '@systole/kernel';
import { type DestinationStream, type Logger, type LoggerOptions, pino } from 'pino';
import { standardOutput } from './log-output.ts';

/** Values under these names never reach the log, at whatever depth agents' parameters put them. */
const secrets = ['passwd', 'password', 'secret', 'key', 'token', 'login_passwd', 'snmp_community'];

export type { Logger };

export function createLogger(level: string, node: string, cluster: string, destination?: DestinationStream): Logger {
  const paths = secrets.flatMap((name) => [name, `*.${name}`, `*.*.${name}`]);
  const options: LoggerOptions = {
    level,
    base: { cluster, node },
    timestamp: pino.stdTimeFunctions.isoTime,
    redact: { paths, censor: '***' },
    formatters: { level: (label) => ({ level: label }) },
    hooks: {
      // Sentences have words of agents and people in them; a reader of the log on a terminal sees them decoded.
      logMethod(args, method) {
        method.apply(this, args.map((one: unknown) => (typeof one === 'string' ? printable(one) : one)) as typeof args);
      },
      streamWrite: printableJson,
    },
  };
  const linesDropped = (count: number): void =>
    logger.warn(
      { event: 'log.dropped', count },
      `${count} log lines were dropped: the log's reader was blocked or failed`,
    );
  const logger: Logger = pino(options, destination ?? standardOutput(linesDropped));
  return logger;
}
