// Adds up the numbers from 1 to 6000 in six steps, with a checkpoint after each in the file that
// its argument names. With a second argument, the first attempt goes no further than step 3.
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int main(int argc, char **argv) {
	int rank, size;
	long state[2] = {0, 0}; // steps, sum
	MPI_Init(&argc, &argv);
	MPI_Comm_rank(MPI_COMM_WORLD, &rank);
	MPI_Comm_size(MPI_COMM_WORLD, &size);
	FILE *f = fopen(argv[1], "r");
	if (f && fscanf(f, "%ld %ld", &state[0], &state[1]) != 2) return 1;
	long first = state[0];
	char host[256];
	gethostname(host, sizeof host);
	printf("rank %d is on %s\n", rank, host);
	fflush(stdout);
	while (state[0] < 6) {
		long part = 0, all;
		for (long n = state[0] * 1000 + 1 + rank; n <= (state[0] + 1) * 1000; n += size) part += n;
		MPI_Allreduce(&part, &all, 1, MPI_LONG, MPI_SUM, MPI_COMM_WORLD);
		state[0]++, state[1] += all;
		if (rank == 0) {
			if (!(f = fopen(argv[1], "w"))) return 1;
			fprintf(f, "%ld %ld\n", state[0], state[1]);
			fclose(f);
			printf("step %ld is saved\n", state[0]);
			fflush(stdout);
		}
		while (argc > 2 && first == 0 && state[0] == 3) pause();
	}
	if (rank == 0) printf("%d ranks from step %ld: %ld\n", size, first, state[1]);
	return MPI_Finalize();
}
