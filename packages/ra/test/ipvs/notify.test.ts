import { expect, test } from 'vitest';
import { notifyCommands, parseRules } from '../../agents/ipvs/checker/rules.ts';

test('notify-up and notify-down apply to the service or server above them, in addition to notify', () => {
  const { services } = parseRules(
    '-A -t 10.0.0.1:80; notify /bin/all; notify-down /bin/route "no quorum"; -a -t 10.0.0.1:80 -r 10.1.0.1:80; notify-up /bin/back',
  );
  const commands = (what: 'up' | 'down', server?: string) =>
    services.flatMap((one) => notifyCommands(one, what, server));
  expect(commands('down')).toEqual([
    ['/bin/all', 'down', '-t 10.0.0.1:80'],
    ['/bin/route', 'no quorum'],
  ]);
  expect(commands('up', '10.1.0.1:80')).toEqual([['/bin/all', 'up', '-t 10.0.0.1:80', '10.1.0.1:80'], ['/bin/back']]);
  expect(commands('up')).toHaveLength(1);
  expect(commands('down', '10.1.0.1:80')).toHaveLength(1);
});

test('notify-up requires a command', () => {
  expect(() => parseRules('-A -t 10.0.0.1:80; notify-up')).toThrow('line 2: notify-up requires a command');
});
