/**
 * Creates the pino logger, which writes one JSON line per event to standard output, with a stable event name and a
 * message.
 */
import { printable, printableJson } from '@systole/kernel';
import { type DestinationStream, type Logger, type LoggerOptions, pino } from 'pino';
import { standardOutput } from './log-output.ts';

/** Fields with these names are redacted, including in nested agent parameters. */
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
      // Messages contain text from agents and users. Escape control characters, because log viewers decode the JSON
      // before printing to a terminal.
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
