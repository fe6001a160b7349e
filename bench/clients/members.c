// Many members of one consumer group, in one process: consumers of librdkafka that subscribe to one topic with as many partitions as
// there are members. Measures how long they take until each has its partition, and, after one of them has left, until the others
// have all partitions again.
//
// Usage: members BOOTSTRAP TOPIC MEMBERS [name=value …]   settings of librdkafka
// Prints one line of JSON.

#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static constexpr int WAIT_MS_MAX = 300'000;

static int members;
static rd_kafka_t **group;
/** Of each member: how many partitions it has; and of all. */
static int *assigned, assignedInAll;

static double nowMs() {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1e3 + now.tv_nsec / 1e6;
}

[[noreturn]] static void fail(const char *what) {
  fprintf(stderr, "%s\n", what);
  exit(2);
}

static void has(int member, int count) {
  assignedInAll += count - assigned[member];
  assigned[member] = count;
}

static void onRebalance(rd_kafka_t *kafka, rd_kafka_resp_err_t what, rd_kafka_topic_partition_list_t *partitions, void *opaque) {
  int member = *(int *)opaque;
  bool isGiven = what == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
  rd_kafka_assign(kafka, isGiven ? partitions : nullptr);
  has(member, isGiven ? partitions->cnt : 0);
}

static rd_kafka_t *join(const char *bootstrap, const char *topic, int *number, int count, char **settings) {
  char error[256];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  const char *always[][2] = {{"bootstrap.servers", bootstrap}, {"group.id", "crowd"}, {"enable.auto.commit", "false"}};
  for (int i = 0; i < 3; i++)
    if (rd_kafka_conf_set(conf, always[i][0], always[i][1], error, sizeof error) != RD_KAFKA_CONF_OK) fail(error);
  for (int i = 0; i < count; i++) {
    char name[128];
    const char *equals = strchr(settings[i], '=');
    if (!equals) fail(settings[i]);
    snprintf(name, sizeof name, "%.*s", (int)(equals - settings[i]), settings[i]);
    if (rd_kafka_conf_set(conf, name, equals + 1, error, sizeof error) != RD_KAFKA_CONF_OK) fail(error);
  }
  rd_kafka_conf_set_opaque(conf, number);
  rd_kafka_conf_set_rebalance_cb(conf, onRebalance);
  rd_kafka_t *kafka = rd_kafka_new(RD_KAFKA_CONSUMER, conf, error, sizeof error);
  if (!kafka) fail(error);
  rd_kafka_poll_set_consumer(kafka);
  rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
  rd_kafka_topic_partition_list_add(topics, topic, RD_KAFKA_PARTITION_UA);
  rd_kafka_subscribe(kafka, topics);
  rd_kafka_topic_partition_list_destroy(topics);
  return kafka;
}

/** Until every member from `from` on has a partition, and all partitions have a member; the milliseconds since `sinceMs`. */
static double untilAllHave(int from, double sinceMs) {
  for (;;) {
    int without = 0;
    for (int i = from; i < members; i++) {
      rd_kafka_message_t *message = rd_kafka_consumer_poll(group[i], 0);
      if (message) rd_kafka_message_destroy(message);
      if (assigned[i] == 0) without++;
    }
    if (without == 0 && assignedInAll == members) return nowMs() - sinceMs;
    if (nowMs() - sinceMs > WAIT_MS_MAX) {
      fprintf(stderr, "%d members have no partition, %d of %d partitions have a member\n", without, assignedInAll, members);
      exit(1);
    }
    struct timespec pause = {0, 1000000};
    nanosleep(&pause, nullptr);
  }
}

int main(int argc, char **argv) {
  if (argc < 4) fail("usage: members BOOTSTRAP TOPIC MEMBERS [name=value …]");
  members = atoi(argv[3]);
  group = calloc((size_t)members, sizeof *group);
  assigned = calloc((size_t)members, sizeof *assigned);
  int *numbers = calloc((size_t)members, sizeof *numbers);
  double startMs = nowMs();
  for (int i = 0; i < members; i++) {
    numbers[i] = i;
    group[i] = join(argv[1], argv[2], &numbers[i], argc - 4, argv + 4);
  }
  double joinMs = untilAllHave(0, startMs);
  double leftMs = nowMs();
  rd_kafka_consumer_close(group[0]);
  has(0, 0);
  double rebalanceMs = untilAllHave(1, leftMs);
  printf("{\"joinMs\":%.1f,\"rebalanceMs\":%.1f}\n", joinMs, rebalanceMs);
  fflush(stdout);
  _Exit(0); // a thousand members that leave one after the other would rebalance a thousand times
}
