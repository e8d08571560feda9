# Creates certificate authorities, certificates and revocation lists in the current directory.

# make_ca NAME: write the self-signed certificate NAME.pem and its key NAME.key.
make_ca()
{
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
		-days 365 -keyout "$1.key" -out "$1.pem" 2>>openssl.log
	mkdir -p "$1.ca"
	: >"$1.ca/index"
	cat >"$1.ca/config" <<-END
		[ca]
		default_ca = own
		[own]
		certificate = $1.pem
		private_key = $1.key
		database = $1.ca/index
		new_certs_dir = $1.ca
		rand_serial = yes
		unique_subject = no
		default_md = sha256
		default_days = 90
		default_crl_days = 30
		copy_extensions = copy
		policy = any
		[any]
		commonName = supplied
	END
}

# make_certificate CA FILE NAME [ALTERNATIVE-NAMES [OPTION-OF-OPENSSL-CA...]]: write FILE.pem with
# the common name NAME, and FILE.key. The certificate is valid for this host by default.
make_certificate()
{
	openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$3" \
		-addext "subjectAltName=${4:-DNS:localhost,IP:127.0.0.1,IP:::1}" \
		-keyout "$2.key" -out "$2.csr" 2>>openssl.log
	openssl ca -batch -notext -config "$1.ca/config" -in "$2.csr" -out "$2.pem" "${@:5}" \
		2>>openssl.log
}

# make_certificate_with_subject CA FILE SUBJECT: sign any subject, such as /O=example, even if the
# policy of the CA would refuse it.
make_certificate_with_subject()
{
	openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "$3" \
		-keyout "$2.key" -out "$2.csr" 2>>openssl.log
	openssl x509 -req -in "$2.csr" -CA "$1.pem" -CAkey "$1.key" -days 90 -out "$2.pem" \
		-extfile <(echo 'subjectAltName=IP:127.0.0.1') 2>>openssl.log
}

# make_expired_certificate CA FILE NAME
make_expired_certificate()
{
	make_certificate "$1" "$2" "$3" '' -startdate 20200101000000Z -enddate 20200201000000Z
}

# make_restricted_certificate CA FILE NAME USAGE: USAGE is serverAuth or clientAuth.
make_restricted_certificate()
{
	echo "extendedKeyUsage = $4" >"$2.extensions"
	make_certificate "$1" "$2" "$3" '' -extfile "$2.extensions"
}

# make_self_signed_certificate FILE NAME
make_self_signed_certificate()
{
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$2" \
		-addext 'subjectAltName=DNS:localhost,IP:127.0.0.1,IP:::1' \
		-days 90 -keyout "$1.key" -out "$1.pem" 2>>openssl.log
}

# make_crl CA [FILE...]: revoke each FILE.pem, and write the CA's revocation list to CA.crl.
make_crl()
{
	local file

	for file in "${@:2}"; do
		openssl ca -config "$1.ca/config" -revoke "$file.pem" 2>>openssl.log
	done
	openssl ca -config "$1.ca/config" -gencrl -out "$1.crl" 2>>openssl.log
}

# Make the tools load the flavor of libcurl that uses GnuTLS, or skip the test.
use_gnutls()
{
	local library

	library=$(/sbin/ldconfig -p | awk '$1 == "libcurl-gnutls.so.4" { print $NF; exit }')
	[ -n "$library" ] || skip 'libcurl-gnutls is not installed'
	mkdir flavor
	ln -s "$library" flavor/libcurl.so.4
	export LD_LIBRARY_PATH=$PWD/flavor
}
