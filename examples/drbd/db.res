# /etc/drbd.d/db.res, identical on both nodes. It is for DRBD 8.4, which is part of Debian's kernel.
resource db {
    device    /dev/drbd0;
    disk      /dev/sdb;
    meta-disk internal;
    protocol  C;    # a write completes when both nodes have it

    disk {
        # With DRBD 9, this line belongs in a `net` section.
        fencing resource-and-stonith;
    }
    handlers {
        # With DRBD 9, these are crm-fence-peer.9.sh and crm-unfence-peer.9.sh.
        fence-peer          "/usr/lib/drbd/crm-fence-peer.sh";
        after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";
    }
    # Use a dedicated link if you have one. With DRBD 9, add `node-id 1;` and `node-id 2;`.
    on n1 { address 10.77.0.1:7789; }
    on n2 { address 10.77.0.2:7789; }
}
