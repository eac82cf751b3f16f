/*
 * A distant network inside one machine (far-link.ts). It reads packets from a TUN device, swaps their addresses, which
 * keeps the checksums right, and writes them back late. Both directions pass it, so each is held for half a round trip.
 *
 * The destination 127.0.W.N is N ms away. W is 1 for a link without a limit, and 2 for one of 100 Mbit/s.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

/* Each packet comes behind a header of virtio, so that it may have 64 KiB. */
enum { IP = 10, SOURCE = IP + 12, DESTINATION = IP + 16, PACKET_BYTES_MAX = IP + 65536 };
enum { NARROW = 2, NARROW_NS_PER_BYTE = 80, NS_PER_MS = 1000000, IDLE_NS = 500 * NS_PER_MS };

typedef struct Packet {
  struct Packet *next;
  long dueNs;
  ssize_t length;
  unsigned char bytes[];
} Packet;

/* Ordered by their times. A benchmark uses one distance at once, so a new packet nearly always belongs at the end. */
static Packet *first, *last;
static long narrowFreeNs;

static long nowNs(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * 1000L * NS_PER_MS + time.tv_nsec;
}

static void hold(const unsigned char *bytes, ssize_t length) {
  Packet *packet = malloc(sizeof(Packet) + length);
  memcpy(packet->bytes, bytes, length);
  memcpy(packet->bytes + SOURCE, bytes + DESTINATION, 4);
  memcpy(packet->bytes + DESTINATION, bytes + SOURCE, 4);
  long sentNs = nowNs();
  if (bytes[DESTINATION + 2] == NARROW)
    sentNs = narrowFreeNs = (narrowFreeNs > sentNs ? narrowFreeNs : sentNs) + length * NARROW_NS_PER_BYTE;
  packet->dueNs = sentNs + bytes[DESTINATION + 3] * (NS_PER_MS / 2L);
  packet->length = length;
  Packet **place = first != NULL && last->dueNs <= packet->dueNs ? &last->next : &first;
  while (*place != NULL && (*place)->dueNs <= packet->dueNs) place = &(*place)->next;
  packet->next = *place;
  *place = packet;
  if (packet->next == NULL) last = packet;
}

int main(void) {
  static unsigned char bytes[PACKET_BYTES_MAX];
  struct ifreq request = {.ifr_name = "far", .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
  struct pollfd device = {.fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK), .events = POLLIN};
  if (ioctl(device.fd, TUNSETIFF, &request) != 0 || ioctl(device.fd, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) != 0) {
    perror("/dev/net/tun");
    return 1;
  }
  puts("ready");
  fflush(stdout);
  for (pid_t parent = getppid(); getppid() == parent;) {
    ssize_t length;
    while ((length = read(device.fd, bytes, sizeof bytes)) > 0)
      if (bytes[IP] >> 4 == 4) hold(bytes, length);
    while (first != NULL && first->dueNs <= nowNs()) {
      Packet *packet = first;
      first = packet->next;
      if (write(device.fd, packet->bytes, packet->length) < 0) perror("far");
      free(packet);
    }
    long waitNs = first == NULL ? IDLE_NS : first->dueNs - nowNs();
    struct timespec wait = {.tv_nsec = waitNs < 0 ? 0 : waitNs < IDLE_NS ? waitNs : IDLE_NS};
    ppoll(&device, 1, &wait, NULL);
  }
  return 0;
}
