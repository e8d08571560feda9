/*
 * Tests of the turns that the event loop gives to clients. Each piece of work takes a millisecond
 * on a fake clock.
 */
#include "net/loop.h"

#include <signal.h>

#include "unit/fake_clock.h"
#include "unit/unit.h"

enum {
	CLIENTS = 3
};

struct story;

struct client {
	struct story *story;
	struct loop_turn turn;
	char letter;
	size_t pieces_left;
};

/* `said` has a client's letter for each piece of its work, and a bar for each iteration. */
struct story {
	struct loop *loop;
	struct client clients[CLIENTS];
	size_t busy_count;
	char said[256];
	size_t size;
};

static void say(struct story *story, char letter)
{
	assert_true(story->size < sizeof(story->said) - 1);
	story->said[story->size++] = letter;
}

static void say_bar(void *arg)
{
	say(arg, '|');
}

static void work(void *arg)
{
	struct client *client = arg;
	struct story *story = client->story;

	say(story, client->letter);
	fake_clock_advance_ms(1);
	if (--client->pieces_left > 0)
		loop_turn_request(story->loop, &client->turn, work, client);
	else if (--story->busy_count == 0)
		loop_stop(story->loop);
}

static void begin(struct story *story)
{
	fake_clock_start();
	*story = (struct story){ .loop = loop_new() };
	loop_before_sleep(story->loop, say_bar, story);
}

static struct client *add_client(struct story *story, char letter, size_t pieces)
{
	struct client *client = &story->clients[letter - 'a'];

	*client = (struct client){ .story = story, .letter = letter, .pieces_left = pieces };
	story->busy_count++;
	loop_turn_request(story->loop, &client->turn, work, client);
	return client;
}

static void expect_story(struct story *story, const char *expected)
{
	assert_int_equal(loop_run(story->loop), 0);
	assert_string_equal(story->said, expected);
	loop_free(story->loop);
	fake_clock_end();
}

static void test_loop_turn__clients_alternate_and_share_one_slice(void **state)
{
	struct story story;

	(void)state;
	begin(&story);
	(void)add_client(&story, 'a', 6);
	(void)add_client(&story, 'b', 4);
	(void)add_client(&story, 'c', 1);
	expect_story(&story, "|abcab|ababa|a");
}

static void test_loop_turn__a_second_request_keeps_the_place(void **state)
{
	struct story story;
	struct client *first;

	(void)state;
	begin(&story);
	first = add_client(&story, 'a', 1);
	(void)add_client(&story, 'b', 1);
	loop_turn_request(story.loop, &first->turn, work, first);
	expect_story(&story, "|ab");
}

static void test_loop_turn__a_cancelled_turn_does_not_come(void **state)
{
	struct story story;
	struct client *first;

	(void)state;
	begin(&story);
	first = add_client(&story, 'a', 1);
	(void)add_client(&story, 'b', 2);
	assert_true(loop_turn_is_waiting(&first->turn));
	loop_turn_cancel(&first->turn);
	story.busy_count--;
	assert_false(loop_turn_is_waiting(&first->turn));
	expect_story(&story, "|bb");
}

static void test_loop_turn__the_queue_is_served_although_input_has_used_up_its_slice(void **state)
{
	struct story story;

	(void)state;
	begin(&story);
	assert_true(loop_has_time(story.loop));
	fake_clock_advance_ms(LOOP_SLICE_MS);
	assert_false(loop_has_time(story.loop));
	(void)add_client(&story, 'a', 2);
	expect_story(&story, "|aa");
}

static void say_timer(void *arg)
{
	say(arg, 'T');
}

static void test_loop_turn__a_timer_fires_between_two_slices(void **state)
{
	struct story story;
	struct loop_timer *timer;

	(void)state;
	begin(&story);
	timer = loop_timer_new(story.loop, say_timer, &story);
	loop_timer_set(timer, loop_now_ms(story.loop) + 2);
	(void)add_client(&story, 'a', 12);
	assert_int_equal(loop_run(story.loop), 0);
	assert_string_equal(story.said, "|aaaaa|aaaaaT|aa");
	loop_timer_free(timer);
	loop_free(story.loop);
	fake_clock_end();
}

static void say_signal(void *arg)
{
	say(arg, 'S');
}

static void test_loop_turn__a_termination_signal_follows_the_waiting_turns(void **state)
{
	struct story story;

	(void)state;
	begin(&story);
	loop_signal(story.loop, SIGTERM, say_signal, &story);
	(void)add_client(&story, 'a', 3);
	(void)add_client(&story, 'b', 1);
	assert_int_equal(raise(SIGTERM), 0);
	expect_story(&story, "|abSaa");
}

static void test_loop_turn__a_second_termination_signal_does_not_wait(void **state)
{
	struct story story;

	(void)state;
	begin(&story);
	loop_signal(story.loop, SIGTERM, say_signal, &story);
	(void)add_client(&story, 'a', 1);
	assert_int_equal(raise(SIGTERM), 0);
	assert_int_equal(raise(SIGTERM), 0);
	expect_story(&story, "|SSa");
}
