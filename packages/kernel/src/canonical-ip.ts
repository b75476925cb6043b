/** An IPv6 address has many spellings. Returns the shortest, in lower case and without a zone. Any other text is unchanged. */
export function canonicalIp(address: string): string {
  const [, bare = ''] = /^([\da-f:.]+)(?:%.+)?$/i.exec(address) ?? [];
  return URL.parse(`http://[${bare}]`)?.hostname.slice(1, -1) ?? address;
}
