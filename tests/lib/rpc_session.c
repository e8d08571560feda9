/*
 * rpc_session ADDRESS [-k FILE] [--tls-ca FILE] [--tls-cert FILE] [--tls-key FILE]
 *
 * Calls the method that each input line names, and prints its exit status and its first line of
 * output. All calls use one TLS connection for as long as the server keeps it open.
 */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "bin/rpc/link/call_link.h"
#include "bin/rpc/client/retry.h"

struct session {
	struct loop *loop;
	struct call_client *client;
	struct buf output;
};

static void on_output(void *arg, int stream, struct span piece)
{
	struct session *s = arg;

	if (stream == STDOUT_FILENO)
		buf_add(&s->output, piece);
}

static void on_end(void *arg, const struct retry_result *result)
{
	struct session *s = arg;

	buf_add_char(&s->output, '\n');
	(void)dprintf(STDOUT_FILENO, "%d %.*s\n", (int)result->code,
		      (int)span_find(buf_span(&s->output), '\n'), s->output.data);
	buf_reset(&s->output);
	loop_stop(s->loop);
}

static void call_method(struct session *s, struct span method)
{
	const struct retry_config config = { .loop = s->loop,
					     .targets = &s->client,
					     .count = 1,
					     .method = method,
					     .key = SPAN_LITERAL("") };
	const struct retry_events events = { .on_output = on_output, .on_end = on_end, .arg = s };

	retry_end_input(retry_start(&config, &events));
	(void)loop_run(s->loop);
}

static const char *option_value(char **argv, const char *name)
{
	for (; *argv != NULL; argv++)
		if (strcmp(*argv, name) == 0)
			return argv[1];
	return NULL;
}

int main(int argc, char **argv)
{
	const char *key_file = option_value(argv, "-k");
	const struct tls_credentials_config tls = {
		.files = { .ca = option_value(argv, "--tls-ca"),
			   .cert = option_value(argv, "--tls-cert"),
			   .key = option_value(argv, "--tls-key") },
		.key_files = &key_file,
		.key_file_count = key_file != NULL,
		.protocols = CALL_LINK_ALPN,
	};
	struct call_client_config config = { .connect_ms = 60000, .address_ms = 60000 };
	struct session s = { .output = BUF_INIT(1 << 16) };
	char line[CALL_METHOD_BYTES_MAX];
	struct err err;

	if (argc < 2)
		return EXIT_USAGE;
	if (tls_credentials_open(&config.tls, &tls, &err) < 0) {
		(void)fprintf(stderr, "rpc_session: %s\n", err.text);
		return EXIT_USAGE;
	}
	(void)signal(SIGPIPE, SIG_IGN);
	s.loop = config.loop = loop_new();
	config.address = span_str(argv[1]);
	s.client = call_client_new(&config);
	while (fgets(line, sizeof(line), stdin) != NULL)
		call_method(&s, span_of(line, strcspn(line, "\n")));
	call_client_free(s.client);
	loop_free(s.loop);
	tls_credentials_free(config.tls);
	buf_release(&s.output);
	return 0;
}
