// Tests the words that each token reader accepts and refuses.
import { describe, expect, it } from 'vitest';
import {
  readAttributeName,
  readPairReference,
  readPairWithId,
  readResourceName,
  readTagMember,
  readTagName,
} from '../src/text/tokens.ts';

interface Table {
  read: (text: string) => unknown;
  accepted: [string, unknown][];
  refused: string[];
}

const TABLES: Table[] = [
  {
    read: readPairReference,
    accepted: [
      ['@port', { idRef: 'port' }],
      ['@web:a:b', { idRef: 'web', name: 'a:b' }],
    ],
    refused: ['port', '@', '@web:', '@:port', '@web:a\nb'],
  },
  {
    read: readPairWithId,
    accepted: [
      ['$port=', { id: 'port', name: 'port', value: '' }],
      ['$id:url=a:b=c', { id: 'id', name: 'url', value: 'a:b=c' }],
    ],
    refused: ['port=80', '$port', '$=80', '$web:=80', '$:port=80', '$ID=a', '$id-ref=a', '$Role=Started'],
  },
  {
    read: readTagName,
    accepted: [
      ['intranet', 'intranet'],
      ['intranet:', 'intranet'],
      ['𝒜٣', '𝒜٣'],
    ],
    refused: ['', ':', 'web::', 'a:b', 'my tag', '7up', 'a=b'],
  },
  {
    read: readTagMember,
    accepted: [
      ['_mail', '_mail'],
      ['École web:0', 'École web:0'],
    ],
    refused: ['', '7up', '#web', 'a=b'],
  },
  {
    read: readAttributeName,
    accepted: [
      ['#uname', '#uname'],
      ['10g-link', '10g-link'],
      ['.site', '.site'],
    ],
    refused: ['', '@site', ' site', 'site=a'],
  },
  {
    read: readResourceName,
    accepted: [
      ['web:0', 'web:0'],
      ['#old web', '#old web'],
      ['$db', '$db'],
    ],
    refused: ['', '100', '-inf', '@vm', 'role=Started'],
  },
];

for (const { read, accepted, refused } of TABLES) {
  describe(read.name, () => {
    it.each(accepted)('accepts %j', (text, result) => {
      expect(read(text)).toStrictEqual(result);
    });

    it.each(refused)('refuses %j', (text) => {
      expect(read(text)).toBeUndefined();
    });
  });
}
