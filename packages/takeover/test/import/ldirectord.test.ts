import { expect, test } from 'vitest';
import { importLdirectord } from '../../src/import/ldirectord/import-ldirectord.ts';
import { reportOf, rulesOf, verified } from './support.ts';

const names = {
  port: (service: string) => (service === 'www' ? 80 : undefined),
  address: (host: string) => (host === 'spare' ? '10.1.0.9' : undefined),
};

const imported = (text: string) => verified(importLdirectord('l.cf', text, names));

test('ranges, names and global settings are expanded', () => {
  const text =
    'checktimeout = 4\r\nvirtual=10.0.0.1:www\n\treal=10.1.0.1->10.1.0.2:www gate 5\n\treal=10.1.0.3:81 masq "b", "x y" "l:1" "u:9"\n\tfallback=spare\n\trequest="a#1" # page\n\treceive="ok"';
  expect(rulesOf(imported(text))).toEqual([
    '-A -t 10.0.0.1:80 -s wrr',
    'sorry 10.1.0.9:80 -g',
    ...[1, 2].flatMap((host) => [
      `-a -t 10.0.0.1:80 -r 10.1.0.${host}:80 -g -w 5`,
      'check http path=/a#1 contains=ok every=10s timeout=4s down=1',
    ]),
    '-a -t 10.0.0.1:80 -r 10.1.0.3:81 -m -w 1 -y 1 -x 9',
    'check http path=/b contains="x y" every=10s timeout=4s down=1',
  ]);
});

test.for([
  [
    'virtual=10.0.0.1:53\n real=10.1.0.1:53 masq\n request="a.example"',
    'check dns name=a.example type=A every=10s timeout=30s down=1',
  ],
  ['virtual=10.0.0.1:53\n real=10.1.0.1:53 masq\n checktype=connect', 'check ping every=10s timeout=5s down=1'],
  [
    'virtual=3\n real=10.1.0.1 ipip\n checktype=connect\n checkport=25\n failurecount=2',
    'check tcp port=25 every=10s timeout=5s down=2',
  ],
  ['virtual=10.0.0.1:80\n real=10.1.0.1:80 gate\n checktype=off', '-a -t 10.0.0.1:80 -r 10.1.0.1:80 -g -w 0'],
  [
    'virtual6=[fd00::1]:80\n real6=[fd00::2]:80 gate\n checktype=external\n checkcommand="/bin/ok"',
    'check script run="/bin/ok fd00::1 80 fd00::2 80" arguments=no weighted=no every=10s timeout=5s down=1',
  ],
])('each check type is translated: %#', ([text = '', line]) => {
  expect(rulesOf(imported(text))).toContain(line);
});

test('a login is reported, and its password is not printed', () => {
  const result = imported(
    'virtual=10.0.0.1:3306\n real=10.1.0.1:3306 gate\n login="me"\n passwd="hunter2"\n fallbackcommand="/bin/x"',
  );
  expect(rulesOf(result)).toContain('notify-down /bin/x start 10.0.0.1:3306 tcp');
  expect(JSON.stringify(result)).not.toContain('hunter2');
  expect(reportOf(result)).toMatch(/l.cf:3: different: login[^]*l.cf:4: different: passwd/);
});

test.for([
  ['', 'l.cf:1: no "virtual" section'],
  ['virtual=10.0.0.1:80\nreal=10.1.0.1:80 gate', 'l.cf:2: real must be indented'],
  ['virtual=10.0.0.1:80\n real=10.1.0.1:80 direct', 'l.cf:2: expected real ='],
  ['virtual=10.0.0.1:80\n real=10.1.0.9->10.1.0.1:80 gate', 'l.cf:2: invalid address range'],
  ['virtual=10.0.0.1:80\n real=unknown:80 gate', 'l.cf:2: "unknown" is neither an IP address'],
  ['virtual=10.0.0.1:wwww', 'l.cf:1: "wwww" is neither a port'],
  ['virtual=10.0.0.1:80\n sheduler=rr', 'l.cf:2: sheduler is not an ldirectord setting'],
  ['virtual=10.0.0.1:80\n request="a', 'l.cf:2: a double quote is not closed'],
])('a malformed file is an error that names the line: %#', ([text = '', message]) => {
  expect(() => imported(text)).toThrow(message);
});
