/** The configuration of a service with `--fast-failover`, for the quick tests of several packages. */
export const fastWiki = `
node n1
node n2
node n3
primitive wiki-ip ocf:systole:vip params ip=10.0.0.100
primitive wiki-server systemd:wiki
group wiki wiki-ip wiki-server meta fast-failover=1s
primitive wiki-volume ocf:systole:volume params name=wiki copies="n1,10.0.0.1,A,/dev/vdb n2,10.0.0.2,B,/dev/vdb"
clone wiki-data wiki-volume meta promotable=true clone-max=2
colocation wiki-with-data inf: wiki wiki-data:Promoted
order wiki-after-data Mandatory: wiki-data:promote wiki:start
`;

export const wikiLease = 'wiki,1000,wiki-volume,wiki-ip,wiki-server';
