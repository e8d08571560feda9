/*
 * Lists the haproxy keywords that `hashring import` recognizes but does not interpret.
 *
 * See the haproxy configuration manual, sections 4.1 and 5.2.
 */
#include "core/ring/import/haproxy_keywords.h"

#include "base/banned.h"

const char haproxy_proxy_keywords[] =
	".alert .diag .endif .notice .warning acl backlog bind bind-process capture "
	"clitcpka-cnt clitcpka-idle clitcpka-intvl compression declare default default_backend "
	"description disabled dispatch dynamic-cookie-key email-alert enabled error-log-format "
	"errorfile errorfiles errorloc errorloc302 errorloc303 external-check filter "
	"force-persist fullconn guid http-after-response http-check http-error http-request "
	"http-response http-reuse http-send-name-header id ignore-persist log log-format "
	"log-format-sd log-steps log-tag max-keep-alive-queue max-session-srv-conns maxconn "
	"monitor monitor-uri no option quic-initial rate-limit redirect retries retry-on "
	"server-state-file-name source srvtcpka-cnt srvtcpka-idle srvtcpka-intvl stats stick "
	"stick-table tcp-check tcp-request tcp-response timeout transparent unique-id-format "
	"unique-id-header use-fcgi-app use_backend";

const char haproxy_server_flags[] =
	"agent-check allow-0rtt check check-reuse-pool check-send-proxy check-ssl "
	"check-via-socks4 force-sslv3 force-tlsv10 force-tlsv11 force-tlsv12 force-tlsv13 "
	"no-agent-check no-check no-check-reuse-pool no-check-send-proxy no-check-ssl "
	"no-renegotiate no-send-proxy no-send-proxy-v2 no-send-proxy-v2-ssl "
	"no-send-proxy-v2-ssl-cn no-ssl no-ssl-reuse no-sslv3 no-tfo no-tls-tickets no-tlsv10 "
	"no-tlsv11 no-tlsv12 no-tlsv13 non-stick renegotiate send-proxy send-proxy-v2 "
	"send-proxy-v2-ssl send-proxy-v2-ssl-cn ssl ssl-reuse stick strict-maxconn tfo "
	"tls-tickets";

const char haproxy_server_options[] =
	"addr agent-addr agent-inter agent-port agent-send alpn ca-file check-alpn "
	"check-pool-conn-name check-proto check-sni ciphers ciphersuites client-sigalgs cookie "
	"crl-file crt curves downinter error-limit fall fastinter guid idle-ping inter "
	"interface log-bufsize log-proto max-reuse maxconn maxqueue minconn namespace npn "
	"observe on-error on-marked-down on-marked-up pool-conn-name pool-low-conn "
	"pool-max-conn pool-purge-delay port proto proxy-v2-options redir resolve-net "
	"resolve-opts resolve-prefer resolvers rise shard sigalgs slowstart sni socks4 source "
	"ssl-max-ver ssl-min-ver tcp-ut usesrc verify verifyhost ws";
