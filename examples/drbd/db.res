# /etc/drbd.d/db.res, identical on both nodes.
resource db {
    device    /dev/drbd0;
    disk      /dev/mapper/db;
    meta-disk internal;
    protocol  C;    # a write is done when both have it

    net {
        # With DRBD 8.4, this line belongs in a `disk` section.
        fencing resource-and-stonith;
    }
    handlers {
        # With DRBD 8.4 these are crm-fence-peer.sh and crm-unfence-peer.sh.
        fence-peer          "/usr/lib/drbd/crm-fence-peer.9.sh";
        after-resync-target "/usr/lib/drbd/crm-unfence-peer.9.sh";
    }
    on n1 { address 10.77.1.1:7789; node-id 1; }
    on n2 { address 10.77.1.2:7789; node-id 2; }
}
