/* Keeps the lowest few of many numbers. Each call takes logarithmic time. */
#ifndef SERVER_ADMIN_METRICS_LOWEST_H
#define SERVER_ADMIN_METRICS_LOWEST_H

#include <stdint.h>

/* A heap with the highest number at its root. */
struct lowest {
    uint64_t *numbers; /* the caller's room for [cap] of them */
    int32_t cap;
    int32_t count;
};

void lowest_offer(struct lowest *lowest, uint64_t number);
/* Moves the highest number behind the heap. When the heap is empty, its room is sorted. */
void lowest_pop(struct lowest *lowest);

#endif
