# shellcheck shell=sh
# Encrypts replication. SCRAM's channel binding proves that the primary knows the replication password, so its certificate needs no
# authority, and the nodes need not share one.

tls_dir=$run_dir/tls

is_tls_required() {
	is_true "${OCF_RESKEY_require_tls:-}"
}

# Sets `tls_options` for connections to the primary. A login without a password file, as with a client certificate, cannot use SCRAM.
choose_tls_options() {
	tls_options=''
	is_tls_required || return 0
	tls_options=sslmode=require
	[ ! -e "$owner_home/.pgpass" ] || tls_options="$tls_options channel_binding=require"
}

# Channel binding hashes a certificate with the digest of its signature, and EdDSA has none.
is_certificate_unusable() {
	choose_tls_options
	case $tls_options in *channel_binding=*) ;; *) return 1 ;; esac
	case ${OCF_RESKEY_primary_conninfo_opt:-} in *channel_binding*disable*) return 1 ;; esac
	[ "$(operator_setting ssl)" = on ] || return
	certificate=$(operator_setting ssl_cert_file)
	case $certificate in /*) ;; *) certificate=$data/$certificate ;; esac
	as_owner openssl x509 -in "$certificate" -noout -text 2>/dev/null | grep -qE '^ *Signature Algorithm: ED(25519|448)'
}

uses_own_certificate() {
	grep -qsxF "ssl_cert_file = $(quoted "$tls_dir/server.pem")" "$settings"
}

# The rules that "systole postgresql setup" has added outlast the parameter, and would admit nobody without TLS.
needs_certificate() {
	[ "$(operator_setting ssl)" = off ] || return
	is_tls_required || as_owner grep -qs '^hostssl .*# added by systole' "$(operator_setting hba_file)"
}

# It lasts until the next boot, and needs no disk space. One file has the key too, so that concurrent actions cannot mix two pairs.
make_certificate() {
	[ ! -s "$tls_dir/server.pem" ] || return 0
	# shellcheck disable=SC2016 # the inner shell expands these
	install -d -o "$owner" -m 700 "$tls_dir" && as_owner sh -ec 'umask 077
		openssl req -x509 -newkey rsa:2048 -nodes -days 3650 -subj /CN=systole -keyout - >"$1.$$" 2>/dev/null
		mv "$1.$$" "$1"' sh "$tls_dir/server.pem"
}

# Sets `tls_settings` to the lines that turn TLS on, if the operator's files do not. The other files that they name may not exist.
# `tls_names` matches the settings that ALTER SYSTEM must not override. A working certificate is not given up for an unusable one.
choose_tls_settings() {
	tls_settings='' tls_names=''
	if needs_certificate; then
		tls_names='ssl|ssl_(cert|key|ca|crl|dh_params)_(file|dir)'
	else
		uses_own_certificate && is_certificate_unusable || return 0
	fi
	make_certificate || { note "cannot create a TLS certificate in $tls_dir; check that openssl is installed" && return 0; }
	tls_settings="ssl = on
ssl_cert_file = $(quoted "$tls_dir/server.pem")
ssl_key_file = $(quoted "$tls_dir/server.pem")
$(printf "ssl_%s = ''\n" ca_file crl_file crl_dir dh_params_file)"
}

# The agent's lines override the operator's files, so the next monitor rewrites them if those have turned TLS on or off.
review_certificate() {
	is_config_valid || return 0
	if is_certificate_unusable; then
		set_flag bad-certificate
		return
	fi
	clear_flag bad-certificate
	if needs_certificate; then uses_own_certificate || ! make_certificate; else ! uses_own_certificate; fi || set_flag certificate-due
}
