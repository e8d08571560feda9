# shellcheck shell=bash
# Runs nginx with HTTPS for the tests of ckcheck fetch. Load lib/tls too.

# start_nginx: serve src as three origins, which ask for a client certificate and log to the file
# "requests": $origin, $other_host and $other_port. Standard input has locations for all of them.
start_nginx()
{
	local port second

	needs_program nginx
	make_ca ca
	make_certificate ca server server
	port=$(free_port) second=$(free_port)
	origin=https://127.0.0.1:$port other_host=https://localhost:$port
	other_port=https://127.0.0.1:$second
	export HOLDFAST_TLS_CA=$PWD/ca.pem
	cat >nginx.conf <<-END
		daemon off; master_process off; pid nginx.pid; error_log nginx.log;
		events {}
		http {
			log_format short
				'\$uri \$status \$http_private_token \$ssl_client_s_dn';
			access_log requests short;
			client_body_temp_path .; proxy_temp_path .;
			fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
			limit_conn_zone \$server_port zone=all:64k;
			server {
				listen 127.0.0.1:$port ssl; listen 127.0.0.1:$second ssl;
				ssl_certificate server.pem; ssl_certificate_key server.key;
				ssl_client_certificate ca.pem; ssl_verify_client optional;
				root src;
				set \$origin $origin;
				set \$other_host $other_host;
				set \$other_port $other_port;
				$(cat)
			}
		}
	END
	resume_nginx
	: >requests
}

resume_nginx()
{
	nginx -p "$PWD" -e nginx.log -c nginx.conf 3>&- 4>&- &
	nginx_pid=$!
	wait_until 60 test -s nginx.pid
}

# Stop nginx, which also completes its log.
stop_nginx()
{
	kill "$nginx_pid"
	wait "$nginx_pid"
}
