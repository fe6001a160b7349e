// The open-loop client of the bench: producers and consumers of librdkafka in one process, which send at a steady rate whatever the
// server does, or as fast as it lets them. Every record carries the time at which it was due to be sent, so that a stall counts for
// all records that had to wait for it and not only for one (coordinated omission).
//
// Usage: driver BOOTSTRAP TOPIC [name=value …]
//   partitions=1 bytes=1000 warmup=3 seconds=10
//   producers=1   each has the partitions p with p % producers = its number
//   consumers=0   of the tail; each reads its share of the partitions
//   rate=0        records a second of all producers together; 0: as fast as it goes
//   producer.X=V, consumer.X=V   settings of librdkafka
// Prints one line of JSON; latencies are of records that were due after the warm-up. Exits with 1 when a record failed or was
// acknowledged and not read.

#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

// Latencies in microseconds, in buckets of at most 1/64 of their value.
static constexpr int SUB_BITS = 6;
static constexpr int BUCKETS = 64 << SUB_BITS;
static constexpr int SETTINGS_MAX = 64;
static constexpr size_t POOL_BYTES = 8 << 20;
// How long an acknowledgement may take after the end, and how long reading may take after the last of them.
static constexpr int ACKNOWLEDGEMENT_WAIT_US = 60'000'000;
static constexpr int READ_WAIT_US = 40'000'000;

typedef struct {
  uint64_t buckets[BUCKETS];
  uint64_t count, maxUs;
} Histogram;

typedef struct {
  pthread_t thread;
  int number;
  Histogram latency;
  // Acknowledged or read: ever, and while the measured time ran.
  uint64_t all, inTime;
  uint64_t failed;
  int64_t firstUs, lastUs, gapUs;
  char error[200];
} Worker;

static const char *bootstrap, *topicName;
static int partitions = 1, producers = 1, consumers = 0;
static size_t recordBytes = 1000;
static double warmupSeconds = 3, seconds = 10, rate = 0;
static char *settings[SETTINGS_MAX];
static int settingCount = 0;
static _Atomic int64_t startUs, warmEndUs, endUs, giveUpUs;
static char *pool;
static atomic_int consumersReady;
static atomic_int producersDone;
// The measured records of each partition: how many were acknowledged, and how many were read.
static atomic_ullong *toRead, *readBack;

static int64_t nowUs() {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void sleepUs(int64_t us) {
  struct timespec time = {us / 1000000, us % 1000000 * 1000};
  nanosleep(&time, nullptr);
}

[[noreturn]] static void fail(const char *what) {
  fprintf(stderr, "%s\n", what);
  exit(2);
}

static int bucketOf(uint64_t us) {
  if (us < (1u << SUB_BITS)) return (int)us;
  int shift = 63 - __builtin_clzll(us) - SUB_BITS;
  int bucket = ((shift + 1) << SUB_BITS) + (int)((us >> shift) & ((1u << SUB_BITS) - 1));
  return bucket < BUCKETS ? bucket : BUCKETS - 1;
}

static uint64_t valueOf(int bucket) {
  if (bucket < (1 << SUB_BITS)) return (uint64_t)bucket;
  int shift = (bucket >> SUB_BITS) - 1;
  return ((uint64_t)(1 << SUB_BITS) + (bucket & ((1 << SUB_BITS) - 1))) << shift;
}

static void note(Histogram *histogram, int64_t us) {
  if (us < 0) us = 0;
  histogram->buckets[bucketOf((uint64_t)us)]++;
  histogram->count++;
  if ((uint64_t)us > histogram->maxUs) histogram->maxUs = (uint64_t)us;
}

static void add(Histogram *sum, const Histogram *one) {
  for (int i = 0; i < BUCKETS; i++) sum->buckets[i] += one->buckets[i];
  sum->count += one->count;
  if (one->maxUs > sum->maxUs) sum->maxUs = one->maxUs;
}

static double percentileMs(const Histogram *histogram, double share) {
  uint64_t seen = 0;
  for (int i = 0; i < BUCKETS; i++) {
    seen += histogram->buckets[i];
    if (seen > 0 && seen >= share * histogram->count) return valueOf(i) / 1e3;
  }
  return 0;
}

static bool isMeasured(int64_t dueUs) { return dueUs >= warmEndUs && dueUs < endUs; }

static rd_kafka_t *client(rd_kafka_type_t type, const char *prefix, Worker *worker,
                          void (*delivered)(rd_kafka_t *, const rd_kafka_message_t *, void *)) {
  char error[256];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  const char *always[][2] = {{"bootstrap.servers", bootstrap}, {"group.id", "bench"}, {"enable.auto.commit", "false"}};
  for (int i = 0; i < (type == RD_KAFKA_CONSUMER ? 3 : 1); i++)
    if (rd_kafka_conf_set(conf, always[i][0], always[i][1], error, sizeof error) != RD_KAFKA_CONF_OK) fail(error);
  size_t length = strlen(prefix);
  for (int i = 0; i < settingCount; i++) {
    if (strncmp(settings[i], prefix, length)) continue;
    char name[128];
    const char *equals = strchr(settings[i], '=');
    snprintf(name, sizeof name, "%.*s", (int)(equals - settings[i] - (long)length), settings[i] + length);
    if (rd_kafka_conf_set(conf, name, equals + 1, error, sizeof error) != RD_KAFKA_CONF_OK) fail(error);
  }
  rd_kafka_conf_set_opaque(conf, worker);
  if (delivered) rd_kafka_conf_set_dr_msg_cb(conf, delivered);
  rd_kafka_t *kafka = rd_kafka_new(type, conf, error, sizeof error);
  if (!kafka) fail(error);
  return kafka;
}

static void giveUp(Worker *self) {
  if (self->failed++ == 0) snprintf(self->error, sizeof self->error, "no acknowledgement in time");
}

static void onDelivery(rd_kafka_t *, const rd_kafka_message_t *message, void *opaque) {
  Worker *self = opaque;
  int64_t now = nowUs(), dueUs = (int64_t)(intptr_t)message->_private;
  if (message->err == RD_KAFKA_RESP_ERR__PURGE_QUEUE || message->err == RD_KAFKA_RESP_ERR__PURGE_INFLIGHT) {
    giveUp(self);
    return;
  }
  if (message->err) {
    if (self->failed++ == 0) snprintf(self->error, sizeof self->error, "%s", rd_kafka_err2str(message->err));
    return;
  }
  if (self->all++ == 0) self->firstUs = now;
  else if (now - self->lastUs > self->gapUs && self->lastUs >= warmEndUs) self->gapUs = now - self->lastUs;
  self->lastUs = now;
  if (now >= warmEndUs && now < endUs) self->inTime++;
  if (!isMeasured(dueUs)) return;
  note(&self->latency, now - dueUs);
  atomic_fetch_add_explicit(&toRead[message->partition], 1, memory_order_relaxed);
}

static void *produce(void *opaque) {
  Worker *self = opaque;
  rd_kafka_t *kafka = client(RD_KAFKA_PRODUCER, "producer.", self, onDelivery);
  rd_kafka_topic_t *topic = rd_kafka_topic_new(kafka, topicName, nullptr);
  char *payload = malloc(recordBytes);
  size_t at = (size_t)self->number * 7919;
  int partition = self->number % partitions;
  double everyUs = rate > 0 ? 1e6 * producers / rate : 0;
  double dueUs = startUs + everyUs * self->number / producers;
  for (uint64_t i = 0;; i++) {
    int64_t now = nowUs();
    // Those that are due within the same fifth of a millisecond go out together: no clock of a thread is finer.
    while (rate > 0 && now < dueUs && now < endUs) {
      rd_kafka_poll(kafka, 0);
      sleepUs(dueUs - now > 200 ? (int64_t)dueUs - now : 200);
      now = nowUs();
    }
    int64_t sendUs = rate > 0 ? (int64_t)dueUs : now;
    if (sendUs >= endUs) break;
    at = (at + 4099) % POOL_BYTES;
    memcpy(payload, pool + at, recordBytes);
    memcpy(payload, &sendUs, sizeof sendUs);
    while (rd_kafka_produce(topic, partition, RD_KAFKA_MSG_F_COPY, payload, recordBytes, nullptr, 0, (void *)(intptr_t)sendUs) == -1) {
      if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) fail(rd_kafka_err2str(rd_kafka_last_error()));
      if (nowUs() >= giveUpUs) {
        giveUp(self);
        break;
      }
      rd_kafka_poll(kafka, 5);
      if (rate == 0 && (sendUs = nowUs()) >= endUs) break;
      memcpy(payload, &sendUs, sizeof sendUs);
    }
    if ((i & 63) == 0) rd_kafka_poll(kafka, 0);
    dueUs += everyUs;
    partition += producers;
    if (partition >= partitions) partition = self->number % partitions;
  }
  int64_t leftMs = (giveUpUs - nowUs()) / 1000;
  if (leftMs <= 0 || rd_kafka_flush(kafka, (int)leftMs)) {
    rd_kafka_purge(kafka, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    rd_kafka_flush(kafka, READ_WAIT_US / 1000);
  }
  self->failed += (uint64_t)rd_kafka_outq_len(kafka);
  free(payload);
  atomic_fetch_add(&producersDone, 1);
  return nullptr; // the process ends soon: what librdkafka holds goes with it
}

// Counts by partition, so that a record that failed but was written does not make up for one that is missing elsewhere.
static uint64_t unreadRecords() {
  uint64_t unread = 0;
  for (int p = 0; consumers > 0 && p < partitions; p++) {
    uint64_t expected = toRead[p], read = readBack[p];
    if (expected > read) unread += expected - read;
  }
  return unread;
}

static bool allRead() { return atomic_load(&producersDone) == producers && unreadRecords() == 0; }

static void *consume(void *opaque) {
  Worker *self = opaque;
  rd_kafka_t *kafka = client(RD_KAFKA_CONSUMER, "consumer.", self, nullptr);
  rd_kafka_poll_set_consumer(kafka);
  rd_kafka_topic_partition_list_t *mine = rd_kafka_topic_partition_list_new(partitions);
  for (int p = 0; p < partitions; p++) {
    if (p % consumers != self->number) continue;
    int64_t low, high;
    rd_kafka_resp_err_t error = rd_kafka_query_watermark_offsets(kafka, topicName, p, &low, &high, 30000);
    if (error) fail(rd_kafka_err2str(error));
    rd_kafka_topic_partition_list_add(mine, topicName, p)->offset = high;
  }
  rd_kafka_assign(kafka, mine);
  atomic_fetch_add(&consumersReady, 1);
  while (nowUs() < giveUpUs + READ_WAIT_US && !allRead()) {
    rd_kafka_message_t *message = rd_kafka_consumer_poll(kafka, 100);
    if (!message) continue;
    int64_t now = nowUs(), dueUs = 0;
    if (message->err) {
      if (self->failed++ == 0) snprintf(self->error, sizeof self->error, "%s", rd_kafka_message_errstr(message));
    } else if (message->len >= sizeof dueUs) {
      memcpy(&dueUs, message->payload, sizeof dueUs);
      self->all++;
      if (now >= warmEndUs && now < endUs) self->inTime++;
      if (isMeasured(dueUs)) {
        note(&self->latency, now - dueUs);
        atomic_fetch_add_explicit(&readBack[message->partition], 1, memory_order_relaxed);
      }
    }
    rd_kafka_message_destroy(message);
  }
  return nullptr;
}

static double cpuSeconds() {
  struct rusage usage;
  getrusage(RUSAGE_SELF, &usage);
  return usage.ru_utime.tv_sec + usage.ru_stime.tv_sec + (usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

static void takeArguments(int count, char **arguments) {
  if (count < 3) fail("usage: driver BOOTSTRAP TOPIC [name=value …]");
  bootstrap = arguments[1], topicName = arguments[2];
  for (int i = 3; i < count; i++) {
    char *equals = strchr(arguments[i], '=');
    if (!equals) fail("an argument has no value");
    size_t length = (size_t)(equals - arguments[i]);
#define IS(text) (length == strlen(text) && !strncmp(arguments[i], text, length))
    if (IS("partitions")) partitions = atoi(equals + 1);
    else if (IS("bytes")) recordBytes = (size_t)atol(equals + 1);
    else if (IS("warmup")) warmupSeconds = atof(equals + 1);
    else if (IS("seconds")) seconds = atof(equals + 1);
    else if (IS("producers")) producers = atoi(equals + 1);
    else if (IS("consumers")) consumers = atoi(equals + 1);
    else if (IS("rate")) rate = atof(equals + 1);
    else if (strchr(arguments[i], '.') && settingCount < SETTINGS_MAX) settings[settingCount++] = arguments[i];
    else fail(arguments[i]);
  }
  if (recordBytes < sizeof(int64_t) || partitions < 1 || producers < 1) fail("too small");
}

// What all workers of a kind saw, in the first of them.
static Worker *merge(Worker *workers, int count) {
  Worker *sum = &workers[0];
  for (int w = 1; w < count; w++) {
    Worker *one = &workers[w];
    add(&sum->latency, &one->latency);
    sum->all += one->all, sum->inTime += one->inTime, sum->failed += one->failed;
    if (one->firstUs && (!sum->firstUs || one->firstUs < sum->firstUs)) sum->firstUs = one->firstUs;
    if (one->gapUs > sum->gapUs) sum->gapUs = one->gapUs;
    if (!sum->error[0]) memcpy(sum->error, one->error, sizeof sum->error);
  }
  return sum;
}

static void printLatency(const char *name, const Histogram *histogram) {
  printf(",\"%s\":{\"p50Ms\":%.3f,\"p99Ms\":%.3f,\"p999Ms\":%.3f,\"maxMs\":%.3f}", name, percentileMs(histogram, 0.5),
         percentileMs(histogram, 0.99), percentileMs(histogram, 0.999), histogram->maxUs / 1e3);
}

int main(int argc, char **argv) {
  takeArguments(argc, argv);
  // Records are windows of one pool of random bytes, so that nothing on the way can compress them.
  pool = malloc(POOL_BYTES + recordBytes);
  uint64_t state = 88172645463325252ull;
  for (size_t i = 0; i < POOL_BYTES + recordBytes; i++) {
    state ^= state << 13, state ^= state >> 7, state ^= state << 17;
    pool[i] = (char)state;
  }
  Worker *senders = calloc((size_t)producers, sizeof(Worker)), *readers = calloc((size_t)consumers + 1, sizeof(Worker));
  toRead = calloc((size_t)partitions, sizeof *toRead), readBack = calloc((size_t)partitions, sizeof *readBack);
  startUs = warmEndUs = endUs = giveUpUs = INT64_MAX / 2;
  for (int i = 0; i < consumers; i++) readers[i].number = i, pthread_create(&readers[i].thread, nullptr, consume, &readers[i]);
  while (atomic_load(&consumersReady) < consumers) sleepUs(1000);
  startUs = nowUs();
  warmEndUs = startUs + (int64_t)(warmupSeconds * 1e6);
  endUs = warmEndUs + (int64_t)(seconds * 1e6);
  giveUpUs = endUs + ACKNOWLEDGEMENT_WAIT_US;
  for (int i = 0; i < producers; i++) senders[i].number = i, pthread_create(&senders[i].thread, nullptr, produce, &senders[i]);
  sleepUs(warmEndUs - nowUs());
  double cpu = cpuSeconds();
  sleepUs(endUs - nowUs());
  cpu = cpuSeconds() - cpu;
  for (int i = 0; i < producers; i++) pthread_join(senders[i].thread, nullptr);
  for (int i = 0; i < consumers; i++) pthread_join(readers[i].thread, nullptr);
  Worker *sent = merge(senders, producers), *got = merge(readers, consumers);
  uint64_t unread = unreadRecords();
  printf("{\"acknowledged\":%llu,\"failed\":%llu,\"unread\":%llu,\"error\":\"%s\",\"recordsPerSecond\":%.1f,\"readPerSecond\":%.1f",
         (unsigned long long)sent->all, (unsigned long long)sent->failed, (unsigned long long)unread,
         sent->error[0] ? sent->error : got->error, sent->inTime / seconds, got->inTime / seconds);
  printLatency("acknowledgement", &sent->latency);
  printLatency("endToEnd", &got->latency);
  printf(",\"firstAtMs\":%.1f,\"gapMs\":%.1f,\"clientCpuSeconds\":%.2f}\n", sent->firstUs / 1e3, sent->gapUs / 1e3, cpu);
  return sent->failed > 0 || unread > 0;
}
